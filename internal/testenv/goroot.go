package testenv

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// ChangedGo returns the variables that select a copy of this Go, in which one file of the standard library has a text replaced.
// The name is relative to GOROOT/src. The rest of the copy consists of symbolic links, so it shares Go's build cache.
func ChangedGo(t testing.TB, name, text, replacement string) []string {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	out, err := exec.Command("go", "env", "GOROOT").Output()
	must(err)
	goroot := t.TempDir()
	from, to := strings.TrimSpace(string(out)), goroot
	for element := range strings.SplitSeq("src/"+name, "/") {
		entries, err := os.ReadDir(from)
		must(err)
		must(os.MkdirAll(to, 0o777))
		for _, e := range entries {
			if e.Name() != element {
				must(os.Symlink(filepath.Join(from, e.Name()), filepath.Join(to, e.Name())))
			}
		}
		from, to = filepath.Join(from, element), filepath.Join(to, element)
	}
	source, err := os.ReadFile(from)
	must(err)
	if !bytes.Contains(source, []byte(text)) {
		t.Fatalf("%s does not have %q", from, text)
	}
	must(os.WriteFile(to, bytes.ReplaceAll(source, []byte(text), []byte(replacement)), 0o666))
	return []string{"GOROOT=" + goroot, "GOTOOLCHAIN=local"}
}
