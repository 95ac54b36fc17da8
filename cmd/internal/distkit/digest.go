package distkit

import (
	"bytes"
	_ "embed"
	"fmt"
	"html/template"
	"strings"

	"github.com/google/renameio/v2/maybe"

	"github.com/distkit/dist/internal/text/inert"
)

// A digest is the result that distkit merge shows as text, as a job summary, and as a page. Its strings come from
// other machines.
type digest struct {
	Verdict         string
	Rows            []digestRow
	Searches        []digestSearch
	Gaps            []string // whole lines
	Problems, Notes []string
}

// A digestRow is one failure.
type digestRow struct {
	State, Test, Text string
	Found             string // how often it was found; "" for a plan that is marked as known
	Plan, Report      string // file names; "" if there is no such file
	Steps             []string
}

// The states of a failure.
const (
	stateNew     = "new"
	stateFailing = "still failing"
	stateKnown   = "known"
	stateGone    = "no longer failing"
)

type digestSearch struct{ Name, Counts, Coverage string }

func (d *digest) text() string {
	var b strings.Builder
	line := func(format string, args ...any) {
		fmt.Fprintf(&b, "%.1000s\n", inert.Line(fmt.Sprintf(format, args...)))
	}
	for _, s := range d.Searches {
		line("%s: %s", s.Name, s.Counts)
		for _, text := range strings.Split(s.Coverage, "\n")[1:] {
			line("    %s", text)
		}
	}
	for _, r := range d.Rows {
		line("%s: %s: %s", r.State, r.Test, r.Text)
		if r.Plan != "" {
			line("    plan: %s", r.Plan)
		}
	}
	for _, text := range d.Notes {
		line("note: %s", text)
	}
	for _, text := range d.Gaps {
		line("%s", text)
	}
	for _, text := range d.Problems {
		line("problem: %s", text)
	}
	line("%s", d.Verdict)
	return b.String()
}

func (d *digest) markdown() string {
	var b strings.Builder
	var failures, searches, gaps, remarks [][]string
	for _, r := range d.Rows {
		failures = append(failures, []string{r.State, r.Test, r.Text, r.Found, r.Plan})
	}
	for _, s := range d.Searches {
		searches = append(searches, []string{s.Name, s.Counts + strings.ReplaceAll(s.Coverage, "\n", "; ")})
	}
	for _, text := range d.Gaps {
		gaps = append(gaps, []string{text})
	}
	for _, text := range d.Problems {
		remarks = append(remarks, []string{"problem", text})
	}
	for _, text := range d.Notes {
		remarks = append(remarks, []string{"note", text})
	}
	fmt.Fprintf(&b, "### Search %s\n", d.Verdict)
	table(&b, failures, "", "test", "failure", "found", "plan")
	table(&b, gaps, "gap")
	table(&b, remarks, "", "shards")
	table(&b, searches, "search", "covered")
	return b.String()
}

//go:embed digest.html
var digestHTML string

func (d *digest) writePage(name string) error {
	var b bytes.Buffer
	err := template.Must(template.New("").Parse(digestHTML)).Execute(&b, d)
	if err == nil {
		err = maybe.WriteFile(name, b.Bytes(), 0o600)
	}
	if err != nil {
		return fmt.Errorf("write the page: %w; -o names another place", err)
	}
	return nil
}
