package inert

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestText(t *testing.T) {
	for in, want := range map[string]string{
		"::error::x":                                 `\::error::x`,
		"a\n \t\u00a0::add-mask::1\nb":               "a\n \t\u00a0\\::add-mask::1\nb",
		"node-1 | 5%\r::stop-commands::x":            "node-1 | 5%␍::stop-commands::x",
		"a ##[error]b ###[group]":                    `a ##\[error]b ###\[group]`,
		"##vso[task.complete] ##teamcity[buildStop]": `##vso\[task.complete] ##teamcity\[buildStop]`,
		"::1 is up\r\nstd::a::b ## [x]\x1b[0m":       "::1 is up\r\nstd::a::b ## [x]\x1b[0m",
	} {
		if got := Text(in); got != want || Text(got) != got {
			t.Errorf("Text(%q) = %q, and then %q; want %q", in, got, Text(got), want)
		}
	}
	if got, want := Line("a\n::error::\x1b[2J\u202e##[b"), `a ::error:: [2J ##\[b`; got != want {
		t.Errorf("Line = %q, want %q", got, want)
	}
}

func TestJSON(t *testing.T) {
	const text = `\##[error] ##vso[x`
	data, _ := json.Marshal([]string{text})
	data = JSON(data)
	var back []string
	if err := json.Unmarshal(data, &back); err != nil || back[0] != text || strings.Count(string(data), "[") != 1 {
		t.Errorf("%s is %q, %v", data, back, err)
	}
}
