package shard

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/failure/evidence"
)

// version1 is a stored format.
const version1 = `{"version":1,"id":"A","sequence":1,"package":"m/kv","test":"TestX","code":"c1","seed":"7","elapsed":1000000000,"finished":true,"verdict":"passed",
"totals":{"verdicts":{"passed":2},"operations":10,"hits":{"kill":3},"points":{"kill-at":{"sync wal":0,"write wal":1}},"sometimes":{"compacts":false}},"failures":null}`

// shardWith returns a directory with version1, after some replacements.
func shardWith(t *testing.T, edits ...string) string {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, FileName), []byte(strings.NewReplacer(edits...).Replace(version1)), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

func failure(signature, repeats string, steps int) string {
	list, _ := json.Marshal(slices.Repeat([]json.RawMessage{[]byte(`{"kind":"kill","nodes":["all"]}`)}, steps))
	return fmt.Sprintf(`[{"plan":{"version":3,"seed":1,"tries":5,"known":"trust me","signature":%q,"repeats":%q,"steps":%s}}]`, signature, repeats, list)
}

func merge(t *testing.T, dirs ...string) (s *Search, problems string) {
	in, err := Load(dirs...)
	if err != nil {
		t.Fatal(err)
	}
	s = cmp.Or(append(Merge(in, func(string) string { return "c1" }), new(Search))...)
	return s, strings.Join(append(in.Problems, s.Problems...), "\n")
}

func TestMerge(t *testing.T) {
	dirs := []string{
		shardWith(t),
		shardWith(t, `"sequence":1`, `"sequence":2`, `"passed":2`, `"passed":4`),
		shardWith(t, `"A"`, `"B"`, `wal":0`, `wal":1`, "null", failure("lost", "0 of 20", 1)),
		shardWith(t, `"A"`, `"C"`, `"compacts":false`, `"compacts":true`, "null", failure("lost", "5 of 5", 3)),
		shardWith(t, `"A"`, `"D"`, "null", failure("lost", "5 of 5", 2)),
		shardWith(t, `"A"`, `"E"`, `"c1"`, `"c2"`, "null", failure("stale", "", 1)),
	}
	s, _ := merge(t, dirs...)
	const want = "10 trials, 40 operations\nhits: kill 12\ncrash points: 2 of 2 hit\nSometimes assertions: 1 of 1 held"
	if got := s.Totals.Counts() + s.Totals.Coverage(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if best := s.Findings[0]; len(s.Findings) != 2 || best.Count != 3 || len(best.Steps) != 2 || best.Known != "" {
		t.Errorf("%d findings, and the best is %+v", len(s.Findings), best)
	}
	slices.Reverse(dirs)
	if again, _ := merge(t, append(dirs, dirs...)...); !reflect.DeepEqual(s, again) {
		t.Errorf("in another order, and twice:\n%+v, want\n%+v", again, s)
	}
}

func TestNoEvidence(t *testing.T) {
	for want, edits := range map[string][]string{
		"unexpected end":         {"null}", ""},
		"has version 2":          {`"version":1`, `"version":2`, `"7"`, "[]"},
		"lacks a valid":          {"m/kv", "m/../../etc"},
		"larger than 8 MiB":      {"null", "null" + strings.Repeat(" ", MaxSize)},
		"artifacts path outside": {"null", strings.Replace(failure("lost", "", 1), "{", `{"artifacts":"..",`, 1)},
		`"seed" is missing`:      {"null", `[{"plan":{"version":3}}]`},
		"different revision":     {`"c1"`, `"c2"`},
		"only 0 of 1 shard":      {`"verdict":"passed"`, `"verdict":"unknown"`},
		"is unknown":             {`"verdict":"passed"`, `"verdict":"unknown","hung":true`},
		"is unusable":            {`"verdict":"passed"`, `"verdict":"unusable"`},
		"search.json is passed:": {`"passed":2`, `"passed":-2`},
	} {
		if s, problems := merge(t, shardWith(t, edits...)); s.HasEvidence() || !strings.Contains(problems, want) {
			t.Errorf("got evidence %v and the problems %q, want %q", s.HasEvidence(), problems, want)
		}
	}
}

func TestMergeAccountsForEvidence(t *testing.T) {
	holds := []string{`"compacts":false`, `"compacts":true`}
	result := func(id string, edits ...string) string {
		return shardWith(t, slices.Concat(edits, holds, []string{`"A"`, `"` + id + `"`})...)
	}
	withRoster := func(dir, fields string) string {
		if err := os.WriteFile(filepath.Join(dir, RosterName), []byte(`{"version":1,"package":"m/kv",`+fields+`}`), 0o600); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	var (
		skipped  = result("B", `"verdict":"passed"`, `"verdict":"skipped","reason":"no server"`)
		tagged   = withRoster(t.TempDir(), `"owed":{"TestX":[{"kind":"search","why":"needs a tag"}]}`)
		unbegun  = withRoster(t.TempDir(), `"planned":["TestX"]`)
		noFUSE   = result("C", `"hits"`, `"owed":[{"kind":"fault","subject":"power-off","why":"no FUSE"}],"hits"`)
		missed   = result("E", `"hits"`, `"owed":[{"kind":"hit","subject":"cut","cause":"chance","why":"never hit"}],"hits"`)
		busy     = result("F", `"passed":2`, `"unknown":2`)
		withFUSE = result("D", `"hits"`, `"owed":[{"kind":"fault","subject":"power-off","met":true}],"hits"`)
	)
	for name, test := range map[string]struct {
		dirs []string
		want string // the beginning of the only line
	}{
		"complete":             {[]string{withRoster(result("A"), `"planned":["TestX"]`)}, ""},
		"never begun":          {[]string{unbegun, result("A")}, "not checked: TestX: start: it has not been searched in " + unbegun},
		"skipped":              {[]string{skipped}, "not covered: TestX: the search was skipped: no server"},
		"skipped on one shard": {[]string{skipped, result("A")}, ""},
		"tagged":               {[]string{tagged, result("A", "TestX", "TestXY")}, "not covered: TestX: needs a tag"},
		"a subtest elsewhere":  {[]string{tagged, result("A", "TestX", "TestX/a/b")}, ""},
		"a spec elsewhere":     {[]string{tagged, result("A", `"TestX"`, `"a store","suite":"TestX"`)}, ""},
		"a fault left out":     {[]string{noFUSE}, "not covered: TestX: power-off: no FUSE"},
		"a fault on one shard": {[]string{noFUSE, withFUSE}, ""},
		"an earlier release":   {[]string{result("A", `"hits"`, `"left_out":{"cut: why":true},"hits"`)}, "not covered: TestX: cut: why"},
		"a default never hits": {[]string{result("A", `"kill":3`, `"kill":3,"cut":0`)}, ""},
		"a named fault misses": {[]string{missed}, "not covered: TestX: cut: never hit"},
		"it hits elsewhere":    {[]string{missed, result("A", `"kill":3`, `"cut":3`)}, ""},
		"no fault":             {[]string{result("A", `"kill":3`, "")}, "not checked: TestX: no trial has injected a fault"},
		"one busy shard":       {[]string{busy, result("A")}, ""},
		"only a busy shard":    {[]string{busy}, "not covered: TestX: most trials timed out"},
		"an assertion":         {[]string{shardWith(t)}, "not covered: TestX: compacts: never held"},
		"a skipped plan":       {[]string{result("A", "null", `null,"replays":[{"name":"a.json","verdict":"skipped"}]`)}, "not covered: TestX: a: every shard skipped"},
	} {
		in, err := Load(test.dirs...)
		if err != nil || in.Problems != nil {
			t.Fatal(name, err, in.Problems)
		}
		var lines []string
		for _, s := range Merge(in, func(string) string { return "c1" }) {
			lines = append(lines, evidence.Policy{}.Decide(evidence.Evidence{Test: s.Test, Items: s.EvidenceItems}).Lines...)
		}
		if len(lines) != min(len(test.want), 1) || !strings.HasPrefix(cmp.Or(lines...), test.want) {
			t.Errorf("%s: got %q, want %q", name, lines, test.want)
		}
	}
}

func TestCrashOutputIsMasked(t *testing.T) {
	dir := shardWith(t)
	file := filepath.Join(dir, ProblemName)
	if err := os.WriteFile(file, []byte("panic: dial postgres://app:hunter2hunter2@db/app\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := MaskCrashes(filepath.Dir(dir)); err != nil {
		t.Fatal(err)
	}
	if text, _ := os.ReadFile(file); !strings.HasPrefix(string(text), "panic: dial postgres://app:***@db") {
		t.Errorf("got %q", text)
	}
}
