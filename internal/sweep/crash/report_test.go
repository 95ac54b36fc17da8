package crash

import (
	"strings"
	"testing"
)

func TestGistKeepsTheCause(t *testing.T) {
	var s sweep
	dir := "/" + strings.Repeat("d", 200)
	s.node.Identity.Dir = dir
	for symptom, want := range map[string]string{
		"open " + dir + "/log: corrupt\nmore":              "open " + dir + "/log: corrupt",
		"rename " + dir + "/new " + dir + "/log: no space": "rename new log: no space",
	} {
		var f failure
		f.Symptom = symptom
		if got := s.gist(f); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
