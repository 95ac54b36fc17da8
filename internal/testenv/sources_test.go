package testenv

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The go command learns the inputs of a test from its -test.testlogfile.
func TestDependOnSources(t *testing.T) {
	if root := os.Getenv("TESTENV_SOURCES"); root != "" {
		DependOnSources(root)
		return
	}
	root := t.TempDir()
	isInput := map[string]bool{filepath.Join(root, "testdata", "fixture"): true, filepath.Join(root, ".git"): false}
	for dir := range isInput {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	file := filepath.Join(root, "log")
	cmd := exec.Command(os.Args[0], "-test.run=^TestDependOnSources$", "-test.testlogfile="+file)
	cmd.Env = append(os.Environ(), "TESTENV_SOURCES="+root)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	log, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for dir, want := range isInput {
		if got := strings.Contains(string(log), "open "+dir+"\n"); got != want {
			t.Errorf("%s is an input: %t, want %t\n%s", dir, got, want, log)
		}
	}
}
