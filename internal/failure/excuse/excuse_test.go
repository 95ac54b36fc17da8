package excuse

import (
	"flag"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/testenv"
)

var update = flag.Bool("update", false, "rewrite the table in docs/reference/gaps.md")

func TestManual(t *testing.T) {
	testenv.CheckGenerated(t, "../../../docs/reference/gaps.md", "excuses", markdown(), *update)
}

func markdown() string {
	table := "| Excuse | What is forgiven | The evidence that it needs | In the summary |\n|---|---|---|---|\n"
	for _, e := range Table {
		table += "| " + strings.Join([]string{e.Name, e.Forgives, e.Evidence, e.Line(2)}, " | ") + " |\n"
	}
	table += "\n[`Crashes`](crashes.md) and `DiskErrors` have their own excuses for a [state](crashes.md#the-states) (the files that a crash leaves) that fails verification. An excused failure is logged. Except after a subsector tear, the test passes.\n\n"
	table += "| Excuse | What is forgiven | The evidence that it needs |\n|---|---|---|\n"
	for _, e := range CrashStates {
		table += "| " + strings.Join([]string{e.Name, e.Forgives, e.Evidence}, " | ") + " |\n"
	}
	return table
}
