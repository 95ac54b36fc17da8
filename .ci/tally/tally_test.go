package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestMain lets the tests run the command.
func TestMain(m *testing.M) {
	if os.Getenv("TALLY_STEP") == "under test" {
		main()
		return
	}
	m.Run()
}

func TestCommand(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod": "module example.com/m\n",
		"m_test.go": `package m
import "testing"
func TestPass(t *testing.T) { t.Log("noise") }
func TestSkip(t *testing.T) { t.Run("sub", func(t *testing.T) { t.Log("noise"); t.Skip("no\nbrowser") }) }
func TestFail(t *testing.T) { t.Error("wrong") }
func TestPanic(t *testing.T) { go panic("boom"); select {} }`,
		"expected":  "# A header.\n\n# It is optional.\n^under test: .*/sub: no browser$\n",
		"other":     "# It is optional elsewhere.\n^another step: .*: no browser\n",
		"no reason": "no browser\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, step := range []struct {
		args   []string
		status int
		want   string
	}{
		{[]string{"go", "test", "-run=Pass", "."}, 0, `^ok .*\n$`},
		{[]string{"go", "test", "-C", ".", "-v", "-run=Pass", "."}, 0, `noise`},
		{[]string{"go", "test", "-run=Pass|Fail", "."}, 1, `^ +m_test.go:\d+: wrong\n--- FAIL: TestFail`},
		{[]string{"go", "test", "-run=Panic", "."}, 1, `panic: boom`},
		{[]string{"-report", "-strict", "other"}, 0, `^skipped: 0,`},
		{[]string{"go", "test", "-run=Skip", "."}, 0, `^ok .*\n$`},
		{[]string{"-report", "-strict", "expected"}, 0, `as expected: It is optional.\n +example.com/m TestSkip/sub\n`},
		{[]string{"-report", "other"}, 0, `NOT CHECKED: under test: example.com/m TestSkip/sub: no browser\n`},
		{[]string{"-report", "-strict", "other"}, 1, `allows no unexpected skip`},
		{[]string{"-report", "no reason"}, 1, `has no reason`},
		{[]string{"go", "test", "-run=Renamed", "."}, 0, `no tests to run`},
		{[]string{"-report", "-strict", "expected"}, 1, `NOT CHECKED: .*has run no test`},
	} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], step.args...)
		cmd.Dir = dir
		cmd.Env = append(cmd.Environ(), "GOWORK=off", "TALLY_STEP=under test", "TALLY_FILE=record")
		out, _ := cmd.CombinedOutput()
		if status := cmd.ProcessState.ExitCode(); status != step.status || !regexp.MustCompile(step.want).Match(out) {
			t.Fatalf("tally %q: got status %d, want %d and %#q:\n%s", step.args, status, step.status, step.want, out)
		}
	}
}

func TestScriptsTallyAllTests(t *testing.T) {
	if _, err := readList("../skips"); err != nil {
		t.Error(err)
	}
	harmless := regexp.MustCompile(`#.*|step "[^"]*"|^  test .*|tally go test`)
	for _, script := range []string{"../run", "../nightly"} {
		text, err := os.ReadFile(script)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			if strings.Contains(harmless.ReplaceAllString(line, ""), "go test") {
				t.Errorf("%s would not notice a skip; put tally before go test in:\n%s", script, line)
			}
		}
	}
}
