package distkit

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/search/campaign/output"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/suite"
	"github.com/distkit/dist/internal/sys/epoch"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/shellword"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file shows the summary of distkit simulate: to people, to programs, and on the pages of GitHub.

// tell returns the error of writing to the standard streams.
func (r *simulateRun) tell(s *suite.Summary) (err error) {
	if r.printer.JSON {
		last := transcript.Event{Time: time.Now(), Action: "output", Package: r.lastPackage, Output: s.Conclusion() + "\n"}
		err = cmp.Or(printSummary(r.out, &last, s), printSummary(r.notes(), nil, s))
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

// printSummary prints a line of JSON that has the field summary, and those of an event, which may be nil.
func printSummary(w io.Writer, e *transcript.Event, s *suite.Summary) error {
	text, _ := json.Marshal(struct { // plain data
		*transcript.Event
		Summary *suite.Summary `json:"summary"`
	}{e, s})
	_, err := fmt.Fprintf(w, "%s\n", inert.JSON(suite.MaskJSON(text)))
	return err
}

// notes returns where the command says what is no error. A tool that reads both streams of -json, such as gotestsum, takes each line of
// the standard error for one.
func (r *simulateRun) notes() io.Writer {
	info, err := r.err.Stat()
	if r.printer.JSON && !r.Debug && err == nil && info.Mode()&(os.ModeNamedPipe|os.ModeSocket) != 0 {
		return io.Discard
	}
	return r.err
}

// moreCommand returns the command that hunts clearly longer, in the same tests. After a search it adds the race detector, since no
// number of seeds shows a data race that leaves the results right.
func (r *simulateRun) moreCommand() string {
	words := []string{r.Command.Simulate, "-for=" + output.Longer(r.For).String()}
	args := slices.Concat(r.Command.Flags, r.RealFlags)
	if hasSanitizer := r.line.value("race")+r.line.value("msan")+r.line.value("asan") != ""; r.For > 0 && !hasSanitizer {
		args = append(args, "-race")
	}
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
		text := cmp.Or(g.Message, g.Text)
		if g.Command != "" {
			text += "; replay: " + g.Command
		}
		fmt.Fprintf(w, "::error %stitle=%s::%s\n", at, property(g.Tests[0].String()), message(text))
	}
}

func simulationMarkdown(s *suite.Summary) string {
	var b strings.Builder
	fmt.Fprintf(&b, "### Simulated tests\n\n%s\n", inert.Line(s.Conclusion()))
	add := func(groups []*suite.Group, head string) {
		var rows [][]string
		for _, g := range groups {
			rows = append(rows, []string{cmp.Or(g.Message, g.Text), g.Names(), g.Command})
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
