package explore

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/fault"
)

var updateManual = flag.Bool("update", false, "rewrite the table in docs/faults.md")

// TestManual checks the manual's table of faults against the code. Only the effects are written by hand.
func TestManual(t *testing.T) {
	const file, begin, end = "../docs/faults.md", "<!-- kinds -->\n", "<!-- /kinds -->"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, _ := strings.Cut(string(text), begin)
	got, after, ok := strings.Cut(rest, end)
	if !ok {
		t.Fatalf("%s has no table of kinds", file)
	}
	want := "| kind | effect | by hand | by `nemesis` | in a search | needs | hits |\n|---|---|---|---|---|---|---|\n"
	for _, k := range fault.Kinds {
		_, row, _ := strings.Cut("\n"+got, "\n| `"+k.Name+"` | ")
		effect, _, _ := strings.Cut(row, " |")
		if effect == "" {
			t.Errorf("describe the effect of %s in %s", k.Name, file)
		}
		want += fmt.Sprintf("| `%s` | %s | %s | %s | %s | %s | %s |\n", k.Name, effect, codeSpans(k.Methods), codeSpans(k.Nemesis), useInSearch(k), needs(k), cmp.Or(k.Hits, "(a repair)"))
	}
	if *updateManual {
		if err := os.WriteFile(file, []byte(before+begin+want+end+after), 0o666); err != nil {
			t.Fatal(err)
		}
	} else if got != want {
		t.Errorf("%s is out of date: run go test ./explore -run=Manual -update", file)
	}
}

func codeSpans(names []string) string {
	if names == nil {
		return ""
	}
	return "`" + strings.Join(names, "`, `") + "`"
}

func useInSearch(k fault.Kind) string {
	if k.Name == fault.Action { // Only does not exclude actions
		return "always"
	}
	return map[fault.Drawn]string{fault.ByDefault: "default", fault.OnRequest: "on request"}[k.Drawn]
}

func needs(k fault.Kind) string {
	var place string
	switch k.Places {
	case fault.Anywhere:
	case fault.InProcess:
		place = "local"
	default:
		place = "no " + (fault.Anywhere &^ k.Places).String()
	}
	return strings.Trim(place+", "+k.Needs.String(), ", ")
}
