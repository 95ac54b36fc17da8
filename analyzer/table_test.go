package analyzer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/generator/vet"
)

func TestFindingsAreDocumented(t *testing.T) {
	golden(t, "../docs/reference/findings.md", document())
}

const usage = "    go vet -vettool=\"$(go tool -n distvet)\" ./...\n\n" +
	"This reports findings, and rechecks only what has changed. `-fix` applies the suggested fixes, and `-fix -diff` shows them. " +
	"With `-json`, the category is the finding's name. `go tool distvet ./...` does the same without `go vet`. " +
	"distvet also runs [in golangci-lint](../adopting.md#linters-and-editors).\n\n" +
	"## Suppressing findings\n\n" +
	"When in doubt, distvet stays silent; each entry below says when the finding is and is not reported. " +
	"distvet does not follow calls through function values, variables or interfaces.\n\n" +
	"`//dist:ignore CODE reason` silences one finding. Put it at the end of the line, or on a line above, where it applies to its own comment block and to the first line below it. " +
	"CODE is the name in brackets at the end of the message:\n\n" +
	"```go\ndist.Call(ctx, n, start, struct{}{}) //dist:ignore unregistered the plugin registers it\n```\n\n" +
	"Each finding has a flag, `-dist.CODE`, that disables it for a run. The same flag enables findings that are off by default because they can be false positives:\n\n" +
	"    go vet -vettool=\"$(go tool -n distvet)\" -dist.unused=false -dist.otherprocess ./...\n\n" +
	"`-dist.bootstrap=false` disables `nobootstrap` and `stalebootstrap`. `distgen` has no such flags: it always stops if a test's requirements are ambiguous.\n\n" +
	"## Findings\n\n"

// document renders the table for people.
func document() string {
	var b strings.Builder
	b.WriteString("<!-- Generated from the table in internal/generator/vet/table.go: go test ./analyzer -record -->\n\n")
	b.WriteString("# Findings of distvet\n\n")
	b.WriteString(usage)
	b.WriteString("| finding | |\n|---|---|\n")
	for _, f := range vet.Findings {
		asked := ""
		if f.Guess {
			asked = "; only with `-dist." + string(f.Code) + "`"
		}
		fmt.Fprintf(&b, "| [%s](#%[1]s) | %s%s |\n", f.Code, f.Title, asked)
	}
	for _, f := range vet.Findings {
		b.WriteString("\n" + f.Entry())
	}
	return b.String()
}

func TestFindingsAreComplete(t *testing.T) {
	seen := make(map[vet.Code]bool)
	for _, f := range vet.Findings {
		if seen[f.Code] {
			t.Errorf("%s is in the table twice", f.Code)
		}
		seen[f.Code] = true
		if f.Title == "" || f.Text == "" || f.Bad == "" || f.Good == "" {
			t.Errorf("%s lacks a part", f.Code)
		}
		if got, ok := vet.Lookup(string(f.Code)); !ok || got.Title != f.Title {
			t.Errorf("Lookup(%q) = %v, %v", f.Code, got, ok)
		}
	}
	if _, ok := vet.Lookup("nonsense"); ok {
		t.Error("Lookup found what is not there")
	}
}
