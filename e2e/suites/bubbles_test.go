//go:build linux && (amd64 || arm64)

package suites

// This file tests testing/synctest inside a trial.

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/distkit/dist/e2e"
)

func TestBubblesKeepTheirPromises(t *testing.T) {
	r := newModule(t, "bubbles").runJSON("", "-count=4 -strict ./good", 0)
	if s := r.summary; s.Simulated != 12 || s.NotSimulated != nil || s.Notes != nil || s.Stuck != nil {
		t.Errorf("want 12 simulated tests, and nothing else:\n%s", s.Text(""))
	}
}

// Go's tests are copied into a module, because no goroutine yields in the standard library.
func TestGosOwnTestsOfSynctest(t *testing.T) {
	s := newModule(t, "bubbles")
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{"testing", "internal"} {
		names, _ := filepath.Glob(filepath.Join(strings.TrimSpace(string(root)), "src", dir, "synctest", "*_test.go"))
		for _, name := range names {
			text := bytes.ReplaceAll(readFile(t, name), []byte(`"internal/`), []byte(`"example.com/bubbles/internal/`))
			writeFile(t, filepath.Join(s.dir, "copied", dir+"_synctest", filepath.Base(name)), text)
		}
	}
	summary := s.runJSON("", "-count=4 -strict -ldflags=-checklinkname=0 ./copied/...", 0).summary
	if summary.Simulated < 50 {
		t.Errorf("want at least 50 simulated tests:\n%s", summary.Text(""))
	}
	// The exceptions are the tests that run themselves again to watch a failure, and TestWeak.
	for _, g := range summary.NotSimulated {
		if wrong := e2e.Wrong(g.Text, `started another program|weak pointers`); wrong != nil {
			t.Errorf("%v are not simulated: %s", g.Tests, g.Text)
		}
	}
}
