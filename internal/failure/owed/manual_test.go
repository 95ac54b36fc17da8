package owed

import (
	"flag"
	"testing"

	"github.com/distkit/dist/internal/testenv"
)

var update = flag.Bool("update", false, "rewrite the table in docs/reference/gaps.md")

func TestManual(t *testing.T) {
	table := "| Kind | Not met if | Result |\n|---|---|---|\n"
	for _, k := range Table {
		result := "gap"
		switch {
		case k.Required:
			result = "not checked"
		case k.Advisory:
			result = "advisory gap"
		}
		if k.SearchOnly {
			result += `\*`
		}
		table += "| `" + k.Name + "` | " + k.Missed + " | " + result + " |\n"
	}
	testenv.CheckGenerated(t, "../../../docs/reference/gaps.md", "owed", table, *update)
}
