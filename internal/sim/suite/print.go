package suite

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"iter"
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
	CoverPkg             string // the value of -coverpkg
}

// Print prints the tests of a package that have failed, or with -v or -json all, and its verdict. The error is that of the writer.
func (pr Printer) Print(p *Package) error {
	w := bufio.NewWriter(pr.To) // whose Flush reports any error
	encoder := json.NewEncoder(w)
	show := func(events iter.Seq[transcript.Event]) {
		var masker secret.Masker
		for e := range events {
			if e.Output = masker.Mask(e.Output); !pr.JSON {
				w.WriteString(e.Output)
				continue
			}
			if e.ImportPath == "" {
				e.Time, e.Package = time.Now(), p.Path
			}
			encoder.Encode(e)
		}
	}
	show(slices.Values([]transcript.Event{{Action: "start"}}))
	for _, t := range p.Tests {
		switch {
		case t.Verdict == "":
		case pr.Verbose || pr.JSON:
			show(t.fullLog(p).Events())
		case t.Verdict == transcript.Fail:
			show(func(yield func(transcript.Event) bool) {
				printFailed(t.log(), t.hasReplay(), "", func(line string) { yield(outputOf(line)[0]) })
			})
		}
	}
	show(slices.Values(pr.conclusion(p)))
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

// fullLog adds what dist has to say about the test. Tools show the output of each failed subtest apart, so a report goes to the part
// that has failed. In a failed test, no other command looks like the replay of that.
func (t *Test) fullLog(p *Package) *transcript.Test {
	log, said := t.log(), make(map[string][]transcript.Act)
	hasLog := make(map[string]bool)
	for part := range log.All() {
		hasLog[part.Name] = true
	}
	say := func(part, text string) {
		if !hasLog[part] {
			part = t.Name
		}
		for line := range strings.Lines(text) {
			said[part] = append(said[part], transcript.Act{Line: strings.TrimSuffix(line, "\n")})
		}
	}
	say(t.Name, strings.Join(append([]string{t.Work}, t.Details...), "\n"))
	for _, s := range t.Stuck {
		if t.Verdict == transcript.Fail {
			say(t.Name, s.Text)
		} else {
			say(t.Name, s.String())
		}
	}
	for _, part := range t.Parts {
		if cause := part.Decision.Cause; cause != "" && p.Unsupported == "" {
			say(t.Name, inert.Text(t.prefix(part.Name)+"not simulated: "+cause+"\n"+part.Reason))
		}
		if part.Decision.DependsOnOthers {
			say(t.Name, inert.Text(t.prefix(part.Name)+item("note", dependsOnOthers)))
		}
	}
	failures := slices.DeleteFunc(t.failures(), func(f *Failure) bool { return f.isPlainReal() })
	for _, f := range failures {
		if f.isKnown() {
			say(t.Name, t.report(f))
		}
	}
	for _, f := range failures {
		if f.isShown() {
			say(f.Test, t.report(f))
		}
	}
	return withActs(log, said)
}

// withActs returns a copy of a log in which the first run of each test ends with some more acts. It removes those from more.
func withActs(log *transcript.Test, more map[string][]transcript.Act) *transcript.Test {
	t := *log
	t.Acts = slices.Concat(t.Acts, more[t.Name])
	delete(more, t.Name)
	for i, a := range t.Acts {
		if a.Subtest != nil && len(more) > 0 {
			t.Acts[i].Subtest = withActs(a.Subtest, more)
		}
	}
	return &t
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
		switch {
		case f.IsReal:
		case f.isKnown():
			known = append(known, t.report(f))
		case f.isShown():
			failed = append(failed, t.report(f))
		}
	}
	return failed, known
}

// report returns one of those.
func (t *Test) report(f *Failure) string {
	text, label := f.Report, ""
	if f.isKnown() {
		label = "known failure: "
	}
	if f.isKnown() && t.Verdict == transcript.Fail {
		text.Next = nil
	}
	return label + inert.Text(t.prefix(f.Test)+text.String())
}

// printFailed prints the lines of a test that has failed, and of its subtests that have.
func printFailed(t *transcript.Test, abridges bool, indent string, printLine func(string)) {
	printLine(indent + t.Headline())
	var held []string
	for _, a := range t.Acts {
		for line := range a.Lines() {
			if line = indent + "    " + line; abridges {
				held = append(held, line)
			} else {
				printLine(line)
			}
		}
	}
	held = stack.Fold(datarace.Omit(held))
	if n := len(held) - maxLogLines; n > 1 {
		held = slices.Replace(held, 0, n, fmt.Sprintf("%s    … %d earlier lines, which the replay shows", indent, n))
	}
	for _, line := range held {
		printLine(line)
	}
	for _, a := range t.Acts {
		if a.Subtest != nil && a.Subtest.HasFailed() {
			printFailed(a.Subtest, abridges, indent+"    ", printLine)
		}
	}
}

// conclusion returns the last events of a package.
func (pr Printer) conclusion(p *Package) (events []transcript.Event) {
	end := transcript.Event{Action: "fail", Elapsed: new(p.Elapsed.Round(time.Millisecond).Seconds())}
	words := []string{"FAIL", p.Path, fmt.Sprintf("%.3fs", p.Elapsed.Seconds())}
	switch verdict := p.Verdict(); {
	case p.IsNotBuilt:
		for line := range strings.Lines(p.Output) { // gotestsum drops an event that begins with the line "# package"
			events = append(events, transcript.Event{Action: "build-output", ImportPath: p.Path, Output: line})
		}
		events = append(events, transcript.Event{Action: "build-fail", ImportPath: p.Path})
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
	if pr.CoverPkg != "" && p.HasTests {
		words = append(words, p.Coverage.String()+" in "+strings.ReplaceAll(pr.CoverPkg, ",", ", "))
	} else if pr.Cover {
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
