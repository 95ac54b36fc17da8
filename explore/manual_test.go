package explore

import (
	"cmp"
	"flag"
	"fmt"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/testenv"
)

var updateManual = flag.Bool("update", false, "rewrite the table in docs/reference/fault-kinds.md")

// TestManual checks the manual's table of faults against the code.
func TestManual(t *testing.T) {
	table := "| kind | effect | by hand | by `nemesis` | in a search | needs | hits |\n|---|---|---|---|---|---|---|\n"
	for _, k := range fault.Kinds {
		if k.Doc == "" {
			t.Errorf("the row of %s in fault.Kinds has no Doc", k.Name)
		}
		table += fmt.Sprintf("| `%s` | %s | %s | %s | %s | %s | %s |\n", k.Name, k.Doc, codeSpans(k.Methods), codeSpans(k.Nemesis), k.UseInSearch(), k.Requirements(), cmp.Or(k.Hits, "(a repair)"))
	}
	testenv.CheckGenerated(t, "../docs/reference/fault-kinds.md", "kinds", table, *updateManual)
}

func codeSpans(names []string) string {
	if names == nil {
		return ""
	}
	return "`" + strings.Join(names, "`, `") + "`"
}
