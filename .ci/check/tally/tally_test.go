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
	if os.Getenv("TALLY_UNDER_TEST") != "" {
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
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const (
		skipped = "example.com/m TestSkip/sub\tno browser\n"
		nothing = "\tgo test has passed no test\n"
	)
	for _, step := range []struct {
		args           string
		status         int
		output, record string
	}{
		{"-cached go test -run=Pass .", 0, `^ok .*\n$`, ""},
		{"-cached go test -run=Pass .", 0, `\(cached\)`, ""},
		{"go test -run=Pass .", 0, `^ok .*\ds\n$`, ""},
		{"go test -C . -count=2 -v -run=Pass .", 0, `(?s)noise.*noise`, ""},
		{"go test -run=Pass|Fail .", 1, `^ +m_test.go:\d+: wrong\n--- FAIL: TestFail`, ""},
		{"go test -run=Panic .", 1, `panic: boom`, ""},
		{"go test -run=Pass|Skip .", 0, `^ok .*\n$`, skipped},
		{"go test -run=Skip .", 0, `^ok .*\n$`, skipped + nothing},
		{"go test -run=Renamed .", 0, `no tests to run`, nothing},
	} {
		file := filepath.Join(t.TempDir(), "record")
		cmd := exec.CommandContext(t.Context(), os.Args[0], strings.Fields(step.args)...)
		cmd.Dir = dir
		cmd.Env = append(cmd.Environ(), "GOWORK=off", "TALLY_UNDER_TEST=1", "TALLY_FILE="+file)
		out, _ := cmd.CombinedOutput()
		if status := cmd.ProcessState.ExitCode(); status != step.status || !regexp.MustCompile(step.output).Match(out) {
			t.Fatalf("tally %s: got status %d, want %d and %#q:\n%s", step.args, status, step.status, step.output, out)
		}
		if record, _ := os.ReadFile(file); string(record) != step.record {
			t.Errorf("tally %s recorded %q, want %q", step.args, record, step.record)
		}
	}
}
