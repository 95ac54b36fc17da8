//go:build unix

package antithesis

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
)

// start does what a process does with its file: it truncates the file, and writes a greeting.
func start(t *testing.T, o *Output, version string) (breaks func(message string)) {
	f, err := os.Create(o.Path())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	fmt.Fprintf(f, `{"antithesis_sdk":{"language":{"name":"Go"},"sdk_version":%q}}`+"\n", version)
	return func(message string) {
		fmt.Fprintf(f, `{"antithesis_assert":{"assert_type":"always","hit":true,"message":%q,"location":{"file":"a.go"}}}`+"\n", message)
	}
}

func newOutput(t *testing.T, watch bool) *Output {
	dir := t.TempDir()
	c := NewCollector(func() (string, error) { return dir, nil }, watch)
	t.Cleanup(c.Close)
	return c.Output()
}

func take(t *testing.T, o *Output, warning string, want ...string) {
	t.Helper()
	all, err := o.Take()
	var got []string
	for _, a := range all {
		got = append(got, a.Message)
	}
	if !slices.Equal(got, want) || (err == nil) != (warning == "") || err != nil && !strings.Contains(err.Error(), warning) {
		t.Errorf("got %q, %v; want %q, %q", got, err, want, warning)
	}
}

func TestChildKeepsWhatItsParentWrote(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs inotify")
	}
	o := newOutput(t, true)
	parent := start(t, o, "0.5.0")
	parent("parent")
	for deadline := time.Now().Add(time.Minute); ; runtime.Gosched() {
		if _, err := os.Stat(o.Path()); err != nil {
			break
		} else if time.Now().After(deadline) {
			t.Fatal("the parent's file is still where a child would empty it")
		}
	}
	start(t, o, "0.5.0")("child")
	take(t, o, "", "parent", "child")
	parent("later")
	take(t, o, "", "later")
}

func TestSharedFile(t *testing.T) {
	for _, watch := range []bool{false, true} {
		for version, warning := range map[string]string{"0.7.2": "may have been lost", "0.8.0": ""} {
			o := newOutput(t, watch)
			path := o.Path()
			o.c.mu.Lock() // the watcher is late
			for range 2 {
				os.WriteFile(path, fmt.Appendf(nil, `{"antithesis_sdk":{"language":{"name":"Go"},"sdk_version":%q}}`+"\n", version), 0o600)
			}
			o.c.mu.Unlock()
			take(t, o, warning)
		}
	}
}

func TestNoDirectory(t *testing.T) {
	o := NewCollector(func() (string, error) { return "", os.ErrPermission }, false).Output()
	if env := o.Env(nil); env != nil {
		t.Errorf("the environment is %q", env)
	}
	take(t, o, "cannot collect")
}

func TestLinked(t *testing.T) {
	t.Cleanup(func() { linked.Store(false) })
	o := newOutput(t, false)
	o.Path()
	if o.ClaimOwn(); Linked() {
		t.Error("linked without a file")
	}
	start(t, o, "0.5.0")
	if o.ClaimOwn(); !Linked() {
		t.Error("not linked with a file")
	}
	if runtime.GOOS == "linux" {
		take(t, o, "") // it is watched from now on
	}
}
