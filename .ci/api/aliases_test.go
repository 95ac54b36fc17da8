package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestAliases(t *testing.T) {
	const functions = `package a
import (stdio "io"; "time")
const Tick time.Duration = 1
var ErrEnd = stdio.EOF
func Sum(_ stdio.Reader, first, second int, rest ...int) (sum int, err error) { return first + 10*second + 100*len(rest), nil }
func Zero[T any](Box[T]) (zero T) { return }
// Deprecated: Use Sum.
func Old() {}
`
	byOS := files{
		"f.go":       functions,
		"f_linux.go": "package a; func Linux() {}",
		"unix.go":    "//go:build unix\n\npackage a; func Unix() {}",
		"two.go":     "//go:build linux || darwin\n\npackage a; func Two() {}",
	}
	before, after := files{}, files{
		"a/a.go":            "",
		"internal/a/a.go":   "package a" + nodeSource,
		"internal/a/new.go": "package a; func Later() {}",
		"cmd/main.go":       `package main; import "github.com/distkit/dist/a"; func main() { n, _ := a.Sum(nil, 1, 2, 0, 0, 0); print(n) }`,
	}
	for name, source := range byOS {
		before["a/"+name], after["a/"+name], after["internal/a/"+name] = source, "", source
	}
	root, p := repository(t, before)
	after.write(t, root)
	if err := p.releases[0].writeAliases(root, []move{{from: "a", to: "internal/a"}}); err != nil {
		t.Fatal(err)
	}

	if problems, err := p.check(root, aliasSystems); err != nil || len(problems) > 0 {
		t.Errorf("the aliases break the API: %q, %v", problems, err)
	}
	run := exec.Command("go", "run", "./cmd")
	run.Dir = root
	if out, err := run.CombinedOutput(); err != nil || string(out) != "321" {
		t.Errorf("a call through the alias package printed %q, want 321; error %v", out, err)
	}
	generated, err := os.ReadFile(filepath.Join(root, "a", "aliases.go"))
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]bool{"Later": false, "// Deprecated: Use Sum.\nfunc Old": true, "// Deprecated: It is": true} {
		if strings.Contains(string(generated), text) != want {
			t.Errorf("contains %q: want %t in\n%s", text, want, generated)
		}
	}
}
