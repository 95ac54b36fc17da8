package evidence

import (
	"flag"
	"testing"

	"github.com/distkit/dist/internal/testenv"
)

var update = flag.Bool("update", false, "rewrite the table in docs/reference/gaps.md")

func TestManual(t *testing.T) {
	table := "| Kind | A test has this gap if |\n|---|---|\n"
	for _, k := range Table {
		table += "| `" + k.Name + "` | " + k.Missed + " |\n"
	}
	testenv.CheckGenerated(t, "../../../docs/reference/gaps.md", "evidence", table, *update)
}
