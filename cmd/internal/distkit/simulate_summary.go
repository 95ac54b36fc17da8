package distkit

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/search/campaign/output"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/suite"
	"github.com/distkit/dist/internal/sys/epoch"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/shellword"
)

// This file shows the summary of distkit simulate: to people, to programs, and on the pages of GitHub.

// tell returns the error of writing to the standard streams.
func (r *simulateRun) tell(s *suite.Summary) (err error) {
	if r.printer.JSON {
		text, _ := json.Marshal(map[string]any{"summary": s}) // plain data
		_, err = fmt.Fprintf(r.err, "%s\n", inert.JSON(suite.MaskJSON(text)))
	} else {
		_, err = fmt.Fprintf(r.out, "\n%s\n", s.Text(r.moreCommand()))
	}
	if os.Getenv("GITHUB_ACTIONS") == "true" && !r.printer.JSON {
		annotateGroups(r.out, s.Failures)
	}
	if err := addStepSummary(simulationMarkdown(s)); err != nil {
		r.Progress(err.Error())
	}
	return err
}

// moreCommand returns the command that hunts clearly longer, in the same tests.
func (r *simulateRun) moreCommand() string {
	words := []string{r.Command.Simulate, "-for=" + output.Longer(r.For).String()}
	args := slices.Clone(r.Command.Flags)
	if r.HasDate {
		args = append(args, "-date="+epoch.Format(r.Date))
	}
	for _, own := range [][2]string{{"-known=", r.KnownFile}, {"-with=", vary.Join(r.With)}, {"-without=", vary.Join(r.Without)}, {"-shuffle=", r.Shuffle}} {
		if own[1] != "" {
			args = append(args, own[0]+own[1])
		}
	}
	if r.Strict {
		args = append(args, "-strict")
	}
	if !r.Real {
		args = append(args, "-real=false")
	}
	for _, name := range []string{"run", "skip"} {
		if pattern := r.line.value(name); pattern != "" {
			args = append(args, "-"+name, pattern)
		}
	}
	if args = append(args, r.Patterns...); len(r.Args) > 0 {
		args = slices.Concat(args, []string{"-args"}, r.Args) // or a flag such as -seed would become this command's
	}
	for _, arg := range args {
		words = append(words, shellword.QuoteIfNeeded(arg))
	}
	return strings.Join(words, " ")
}

func annotateGroups(w io.Writer, groups []*suite.Group) {
	for _, g := range groups[:min(len(groups), annotationsMost)] {
		at := ""
		if g.File != "" {
			at = fmt.Sprintf("file=%s,line=%d,", property(inWorkspace(g.File)), g.Line)
		}
		text := g.Text
		if g.Command != "" {
			text += "; replay: " + g.Command
		}
		fmt.Fprintf(w, "::error %stitle=%s::%s\n", at, property(g.Tests[0].String()), message(text))
	}
}

func simulationMarkdown(s *suite.Summary) string {
	var b strings.Builder
	headline := "no failure found"
	if !s.IsPass() {
		headline = s.Headline()
	}
	fmt.Fprintf(&b, "### Simulated tests\n\n%s: %s\n", headline, s.Work())
	add := func(groups []*suite.Group, head string) {
		var rows [][]string
		for _, g := range groups {
			rows = append(rows, []string{g.Text, g.Names(), g.Command})
		}
		table(&b, rows, head, "tests", "command")
	}
	add(s.Failures, "failed")
	add(s.Known, "known")
	add(s.Absent, "known, but no longer occurs")
	add(s.Costly, "costly")
	add(s.Stuck, "stuck")
	add(s.NotSimulated, "not simulated")
	return b.String()
}
