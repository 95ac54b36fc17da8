package suite

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/datarace"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/secret"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file prints a package as go test would.

// maxLogLines is how much of the log of a simulated failure is shown without -v. Its replay shows all.
const maxLogLines = 20

// A Printer prints packages.
type Printer struct {
	To                   io.Writer
	Verbose, JSON, Cover bool
}

// Print prints the tests of a package that have failed, or with -v or -json all, and its verdict. The error is that of the writer.
func (pr Printer) Print(p *Package) error {
	events := []transcript.Event{{Action: "start"}}
	for _, t := range p.Tests {
		switch {
		case t.Verdict == "":
		case pr.Verbose || pr.JSON:
			events = append(events, t.fullLog().Events()...)
		case t.Verdict == transcript.Fail:
			events = append(events, outputOf(failedLog(t.log(), t.hasReplay(), "")...)...)
		}
	}
	events = append(events, pr.conclusion(p)...)
	w := bufio.NewWriter(pr.To)
	for _, e := range events {
		e.Output = secret.Mask(e.Output)
		if !pr.JSON {
			w.WriteString(e.Output)
			continue
		}
		if e.ImportPath == "" {
			e.Time, e.Package = time.Now(), p.Path
		}
		json.NewEncoder(w).Encode(e) // Flush reports the error
	}
	return w.Flush()
}

// hasReplay reports whether a command shows all failures of a test again.
func (t *Test) hasReplay() bool {
	return !slices.ContainsFunc(t.failures(), func(f *Failure) bool { return f.isShown() && f.Replay() == "" })
}

// log returns the test's transcript, with the verdict and the time of all its runs.
func (t *Test) log() *transcript.Test {
	log := *cmp.Or(t.Log, &transcript.Test{Name: t.Name})
	log.Verdict, log.Elapsed = t.Verdict, t.Elapsed
	return &log
}

// fullLog adds what dist has to say about the test.
func (t *Test) fullLog() *transcript.Test {
	log := t.log()
	say := func(text string) {
		for line := range strings.Lines(text) {
			log.Acts = append(slices.Clip(log.Acts), transcript.Act{Line: strings.TrimSuffix(line, "\n")})
		}
	}
	say(strings.Join(append([]string{t.Work}, t.Details...), "\n"))
	for _, s := range t.Stuck {
		say(s.String())
	}
	for _, part := range t.Parts {
		if cause := part.Decision.Cause; cause != "" {
			say(inert.Text(t.prefix(part.Name) + "not simulated: " + cause + "\n" + part.Reason))
		}
		if part.Decision.DependsOnOthers {
			say(inert.Text(t.prefix(part.Name) + item("note", dependsOnOthers)))
		}
	}
	failed, known := t.Reports()
	say(strings.Join(slices.Concat(known, failed), "\n"))
	return log
}

// prefix returns what begins a text about one of the test's parts.
func (t *Test) prefix(part string) string {
	if part == t.Name {
		return ""
	}
	return part + ": "
}

// Reports returns the texts of the simulated failures that fail the test, and of those that are known. They are safe to print.
func (t *Test) Reports() (failed, known []string) {
	for _, f := range t.failures() {
		switch text := inert.Text(t.prefix(f.Test) + f.Report.String()); {
		case f.IsReal:
		case f.isKnown():
			known = append(known, "known failure: "+text)
		case f.isShown():
			failed = append(failed, text)
		}
	}
	return failed, known
}

// failedLog returns the lines of a test that has failed, and of its subtests that have.
func failedLog(t *transcript.Test, abridge bool, indent string) []string {
	var own, ofSubtests []string
	for _, a := range t.Acts {
		if a.Subtest == nil && a.Key == "" {
			own = append(own, indent+"    "+a.Line)
		} else if a.Subtest != nil && a.Subtest.HasFailed() {
			ofSubtests = append(ofSubtests, failedLog(a.Subtest, abridge, indent+"    ")...)
		}
	}
	if abridge {
		own = stack.Fold(datarace.Omit(own))
	}
	if n := len(own) - maxLogLines; abridge && n > 1 {
		own = slices.Replace(own, 0, n, fmt.Sprintf("%s    … %d earlier lines, which the replay shows", indent, n))
	}
	return slices.Concat([]string{indent + t.Headline()}, own, ofSubtests)
}

// conclusion returns the last events of a package.
func (pr Printer) conclusion(p *Package) (events []transcript.Event) {
	end := transcript.Event{Action: "fail", Elapsed: new(p.Elapsed.Round(time.Millisecond).Seconds())}
	words := []string{"FAIL", p.Path, fmt.Sprintf("%.3fs", p.Elapsed.Seconds())}
	switch verdict := p.Verdict(); {
	case p.IsNotBuilt:
		events = []transcript.Event{{Action: "build-output", ImportPath: p.Path, Output: p.Output}, {Action: "build-fail", ImportPath: p.Path}}
		end.FailedBuild = p.Path
		return slices.Concat(events, outputOf("FAIL\t"+p.Path+" [build failed]"), []transcript.Event{end})
	case !p.HasTests:
		end.Action, words = "skip", []string{"?   ", p.Path, "[no test files]"}
	case verdict == "":
		end.Action, words[0] = "skip", "?   "
		words = append(words, "[not all tests have run]")
	case verdict == transcript.Fail:
		events = outputOf(strings.Split(p.Output+"FAIL", "\n")...)
	case len(p.Tests) == 0:
		end.Action, words[0] = "pass", "ok  "
		words = append(words, "[no tests to run]")
	default:
		end.Action, words[0] = "pass", "ok  "
	}
	if p.IsCached && end.Action == "pass" && !p.hasRunReal {
		words[2] = "(cached)"
	}
	if pr.Cover {
		words = append(words, p.Coverage.String())
	}
	return slices.Concat(events, outputOf(strings.Join(words, "\t")), []transcript.Event{end})
}

func outputOf(lines ...string) (events []transcript.Event) {
	for _, line := range lines {
		events = append(events, transcript.Event{Action: "output", Output: line + "\n"})
	}
	return events
}
