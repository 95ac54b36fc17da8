package transcript

import (
	"slices"
	"strings"
	"testing"
)

// parseAll parses lines of which those of package testing begin with "===" or "---".
func parseAll(lines ...string) *Test { return Parse("", strings.Join(lines, "\n")+"\n", cutPlainly) }

func cutPlainly(line string) (text, framing string) {
	if strings.HasPrefix(line, "===") || strings.HasPrefix(line, "---") {
		return "", line
	}
	return line, ""
}

func verdictsIn(t *Test) (text string) {
	for sub := range t.All() {
		text += sub.Name + ":" + string(sub.Verdict) + " "
	}
	return strings.TrimSpace(text)
}

func TestAnyFailedRunCounts(t *testing.T) {
	pass := []string{"=== RUN TestA", "=== RUN TestA/x", "--- PASS: TestA/x", "--- PASS: TestA"}
	fail := []string{"=== RUN TestA", "=== RUN TestA/x", "--- FAIL: TestA/x", "--- FAIL: TestA"}
	for _, runs := range [][]string{slices.Concat(pass, fail), slices.Concat(fail, pass)} {
		root := parseAll(runs...)
		if top, sub := root.Find("TestA"), root.Find("TestA/x"); top.Verdict != Fail || sub.Verdict != Fail || root.Find("TestB") != nil {
			t.Errorf("%s: got %+v and %+v", verdictsIn(root), top, sub)
		}
	}
}

func TestPausedTestsAreNotRunning(t *testing.T) {
	root := parseAll("=== RUN TestA", "=== RUN TestA/x", "=== PAUSE TestA/x", "=== RUN TestA/y", "=== PAUSE TestA/y", "=== CONT TestA/y")
	if running := root.Innermost((*Test).IsRunning); len(running) != 1 || running[0].Name != "TestA/y" {
		t.Errorf("got %+v", running)
	}
}

func TestGraft(t *testing.T) {
	log := parseAll("=== RUN TestA", "=== RUN TestA/x", "=== RUN TestA/x/1", "--- PASS: TestA/x/1", "--- PASS: TestA/x", "--- PASS: TestA").Find("TestA")
	before := verdictsIn(log)
	grafted := log.Graft(&Test{Name: "TestA/x/1", Verdict: Fail}).Graft(&Test{Name: "TestA/xy", Verdict: Skip})
	if got := verdictsIn(grafted); got != "TestA/x:PASS TestA/x/1:FAIL TestA/xy:SKIP" || verdictsIn(log) != before {
		t.Errorf("got %s from %s", got, verdictsIn(log))
	}
}

func TestLastMessage(t *testing.T) {
	for output, want := range map[string]string{
		"    a_test.go:1: first\n    a_test.go:2: second\n        and more\n": "a_test.go:2: second\n    and more",
		"    a_test.go:1: of another test\n=== RUN TestB\n":                   "",
		"    a_test.go:1: logged\nprinted\n":                                  "",
	} {
		if got := LastMessage(output, cutPlainly); got != want {
			t.Errorf("%q: got %q, want %q", output, got, want)
		}
	}
}
