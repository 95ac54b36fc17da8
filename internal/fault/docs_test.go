package fault

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the table in docs/reference/faults.md")

// The manual's table is this package's.
func TestManual(t *testing.T) {
	const file, begin, end = "../../docs/reference/faults.md", "<!-- kinds -->\n", "<!-- /kinds -->"
	code := func(names []string) string {
		if names == nil {
			return ""
		}
		return "`" + strings.Join(names, "`, `") + "`"
	}
	want := "| kind | by hand | by `nemesis` | needs | works in | hits |\n|---|---|---|---|---|---|\n"
	for _, k := range Kinds {
		want += fmt.Sprintf("| `%s` | %s | %s | %v | %v | %s |\n", k.Name, code(k.Methods), code(k.Nemesis), k.Needs, k.Places, cmp.Or(k.Hits, "(a repair)"))
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, _ := strings.Cut(string(text), begin)
	got, after, ok := strings.Cut(rest, end)
	switch {
	case !ok:
		t.Fatalf("%s has no table of kinds", file)
	case *update:
		if err := os.WriteFile(file, []byte(before+begin+want+end+after), 0o666); err != nil {
			t.Fatal(err)
		}
	case got != want:
		t.Errorf("%s is out of date: run go test ./internal/fault -update", file)
	}
}
