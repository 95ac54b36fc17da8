// Package buildtest has what the tests of builds and of programs share.
package buildtest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/runtime/diagnostics"
)

// Module writes files into a new directory, which has a space in its name.
func Module(t testing.TB, files map[string]string) string {
	dir := filepath.Join(t.TempDir(), "a module")
	Write(t, dir, files)
	return dir
}

// Write creates or replaces files below dir.
func Write(t testing.TB, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// OwnCache keeps the builds of a test to itself, and go build fast.
func OwnCache(t testing.TB) string {
	t.Helper()
	out, err := exec.Command("go", "env", "GOCACHE").Output()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOCACHE", strings.TrimSpace(string(out)))
	t.Setenv("GOWORK", "")
	t.Setenv("GOGC", "400")            // see testenv.LazyGC
	t.Setenv("GOFLAGS", "-ldflags=-w") // linked sooner
	cache := t.TempDir()
	t.Setenv("XDG_CACHE_HOME", cache)
	return filepath.Join(cache, "dist", "build")
}

// Explain is the diagnosis of an error, as people see it.
func Explain(err error) string {
	e, ok := errors.AsType[*engine.Error](err)
	if !ok {
		return fmt.Sprintf("%T: %v", err, err)
	}
	d := diagnostics.Diagnose(e.Failure)
	return fmt.Sprintf("%s\n%s\ncause: %s\n%s", d.Code, d.Problem, d.Cause, strings.Join(d.Evidence, "\n"))
}

// WantError checks for a code, and for texts that the diagnosis has to have.
func WantError(t *testing.T, err error, code diagnostics.Code, texts ...string) {
	t.Helper()
	if err == nil {
		t.Fatalf("no error; want %s", code)
	}
	got := Explain(err)
	for _, text := range append(texts, string(code)+"\n") {
		if !strings.Contains(got, text) {
			t.Errorf("the diagnosis lacks %q:\n%s", text, got)
		}
	}
}

// WantBlame checks whom the diagnosis of an error blames.
func WantBlame(t *testing.T, err error, want blame.Blame) {
	t.Helper()
	e, ok := errors.AsType[*engine.Error](err)
	if !ok {
		t.Fatalf("got %v, want an *engine.Error", err)
	}
	if d := diagnostics.Diagnose(e.Failure); blame.Of(d) != want {
		t.Errorf("the blame is %q, want %q:\n%v", blame.Of(d), want, d)
	}
}
