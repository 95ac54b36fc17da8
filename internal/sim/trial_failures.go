package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/failure/datarace"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/text/ginkgo"
	"github.com/distkit/dist/internal/text/lazy"
	"github.com/distkit/dist/internal/text/testify"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file finds the failures in a trial of test functions, with nodes or without.

// testOutput is what such a trial has printed and reported.
type testOutput struct {
	job.Tests
	Races       []datarace.Report
	text        string
	log         *transcript.Test
	cutFraming  func(line string) (text, framing string)
	length      time.Duration // of the trial
	hasLingered bool
}

// newTestOutput takes a report, the version of Go that has built its binary, and the directory of its artifacts, or "".
func newTestOutput(r job.Report, goVersion, artifacts string) testOutput {
	o := testOutput{Tests: *r.Tests, Races: r.Races, text: string(r.Tests.Output), cutFraming: capture.FramingOf(goVersion), length: r.Facts.Length}
	text := relocate(o.text, o.Artifacts, artifacts)
	if artifacts == "" && strings.Contains(text, job.ArtifactsDir) {
		text = artifactsLine().ReplaceAllString(text, "")
	}
	o.log = transcript.Parse("", text, o.cutFraming)
	return o
}

// artifactsLine matches the lines that name artifacts which have stayed in the simulation.
var artifactsLine = lazy.Regexp(`(?m)^.*(dist: artifacts:| dist\.artifacts) ` + job.ArtifactsDir + `/.*\n`)

// identify gives some failures of test functions what tells them from others even after unrelated edits. It reads the source.
func identify(all []trial.Failure) {
	for i := range all {
		f := &all[i]
		f.Message = validText(f.Message)
		id := finding.Identify(string(f.How), f.Gist(), f.Callers)
		f.Kind, f.Signature, f.Code = finding.Assertion, id.Signature, id.Code
	}
}

// validText replaces each byte that is not UTF-8, as go test -json does. A file of known failures could not have it.
func validText(text string) string { return strings.Map(func(r rune) rune { return r }, text) }

// selectsNothing reports whether -run or -skip has left out all subtests.
func (o testOutput) selectsNothing() bool {
	return strings.HasSuffix(o.text[:strings.LastIndex(o.text, "\n\x16PASS")+1], "\ntesting: warning: no tests to run\n")
}

// workedFor returns the test to blame for what a goroutine has done that some test has started. A server of a parent, or of TestMain,
// works for the subtest that is running, if that is only one.
func (o testOutput) workedFor(starter string) string {
	running := o.log.Innermost(func(t *transcript.Test) bool { return t.IsRunning() && transcript.Contains(starter, t.Name) })
	if len(running) == 1 {
		return running[0].Name
	}
	return starter
}

// isBlamedForRace reports whether package testing has failed a test for a data race. It blames all tests that are running.
func (o testOutput) isBlamedForRace(f job.Failure) bool {
	return o.Races != nil && slices.ContainsFunc(f.Callers, func(f stack.Frame) bool { return f.Function == "testing.(*common).checkRaces" })
}

// checks returns the data races, and the failures that the tests have reported to package testing.
func (o testOutput) checks() (all []trial.Failure) {
	for _, r := range o.Races {
		race := trial.Failure{Test: r.Test, How: trial.Race, Text: r.String(), Callers: r.Sites(), At: o.length}
		if i := slices.IndexFunc(o.Failures, o.isBlamedForRace); race.Test == "" && i >= 0 { // TestMain has started its goroutine
			race.Test = o.Failures[i].Test
		}
		if !slices.ContainsFunc(all, race.Is) {
			all = append(all, race)
		}
	}
	for _, f := range slices.DeleteFunc(slices.Clone(o.Failures), o.isBlamedForRace) {
		text := transcript.LastMessage(o.text[:min(f.Printed, len(o.text))], o.cutFraming)
		_, message, _ := strings.Cut(text, ": ")
		next := trial.Failure{
			Test: f.Test, How: trial.Check, At: f.At, Callers: userFrames(f.Callers),
			Text: trial.Failure{Text: cmp.Or(text, f.Test+" failed")}.Line(), Message: testify.Summary(message), // the log has the rest
		}
		next.Detail = f.Finding
		if i := slices.IndexFunc(f.Callers, stack.Frame.IsPanic); i > 0 {
			if strings.HasPrefix(f.Callers[i-1].Function, "testing.") { // which lets the panic go on
				continue
			}
			next.How = trial.Panic // a framework has recovered from it
		}
		isRepeat := slices.ContainsFunc(all, func(old trial.Failure) bool { // as FailNow after Error
			return old.Is(next) && (text == "" || old.Text == next.Text)
		})
		switch specs := ginkgoFailures(next, o.text, text); {
		case specs != nil:
			all = append(all, specs...)
		case next.Detail == finding.Bypass: // it is found last, but explains the others
			all = slices.Insert(all, 0, next)
		case !isRepeat && !(text == "" && hasFailedJustBefore(all, next)):
			all = append(all, next)
		}
	}
	return all
}

// hasFailedJustBefore reports whether a failure without a message only ends a test that has said what is wrong.
func hasFailedJustBefore(earlier []trial.Failure, f trial.Failure) bool {
	return slices.ContainsFunc(earlier, func(old trial.Failure) bool { return old.Test == f.Test && old.At == f.At && old.How != trial.Race })
}

// ginkgoFailures returns those of the specs, if a failure has no message of its own.
func ginkgoFailures(f trial.Failure, output, message string) (all []trial.Failure) {
	if message != "" {
		return nil
	}
	for _, spec := range ginkgo.Failures(output) {
		at := stack.Frame{File: spec.File, Line: spec.Line}
		f.Text, f.Message, f.Callers, f.How = at.Place()+": "+spec.Message, spec.Message, []stack.Frame{at}, trial.Check
		if spec.IsPanic {
			f.How = trial.Panic
		}
		all = append(all, f)
	}
	return all
}

// userFrames is stack.OfUser, without the main function that go test generates.
func userFrames(frames []stack.Frame) []stack.Frame {
	return slices.DeleteFunc(stack.OfUser(frames), func(f stack.Frame) bool { return strings.HasSuffix(f.File, "_testmain.go") })
}

// withEnd adds to the failed checks of a trial what has ended it, and what else has failed.
func (o testOutput) withEnd(checks []trial.Failure) []trial.Failure {
	running := o.log.Innermost((*transcript.Test).IsRunning)
	end := trial.Failure{Test: o.workedFor(o.EndedBy), How: trial.Exited, At: o.length, IsFatal: true}
	status := cmp.Or(o.Exit, "exit status 0")
	crash, hasPanicked := panicOf(o.afterTests())
	switch {
	case o.Hang != nil:
		return append(checks, o.hang(running))
	case hasPanicked && o.Exit == "exit status 2":
		end.How, end.Text, end.Message, end.Callers = trial.Panic, crash.Text, crash.Message, crash.Callers
		if n := len(checks); n > 0 && strings.Contains(end.Message, checks[n-1].Test+" has completed") { // that check has raised the panic
			end.Text, checks = checks[n-1].Text+"\n"+end.Message, checks[:n-1]
		}
	case running != nil:
		end.Text = fmt.Sprintf("the test binary ended with %s during %s%s", status, cmp.Or(end.Test, running[0].Name), o.lastWords())
	case o.hasLingered && o.Races == nil:
		end.Text = "the test binary ended with " + status + o.lastWords()
	default:
		return o.withSilentFailures(checks)
	}
	if end.How == trial.Exited {
		end.Message = strings.TrimSpace(o.lastWords())
	}
	if own := o.log.Find(end.Test); o.hasLingered || own != nil && own.Verdict == transcript.Pass {
		end.IsAfterEnd = true
	}
	if o.hasLingered {
		end.Text += fmt.Sprintf("\nthat was %v after the test had returned, while go test would run the next one", (o.length - o.TestsEndAt).Round(time.Microsecond))
	}
	return append(checks, end)
}

// withSilentFailures adds the failures of tests that have ended, and of TestMain, which have called no method of testing.T.
func (o testOutput) withSilentFailures(checks []trial.Failure) []trial.Failure {
	for _, t := range o.log.Innermost(func(t *transcript.Test) bool { return t.Verdict == transcript.Fail }) { // as an Example does
		isBystander := slices.ContainsFunc(o.Failures, func(f job.Failure) bool { return f.Test == t.Name && o.isBlamedForRace(f) })
		if !isBystander && !slices.ContainsFunc(checks, func(f trial.Failure) bool { return transcript.Contains(t.Name, f.Test) }) {
			checks = append(checks, trial.Failure{Test: t.Name, How: trial.Check, Text: t.Name + " failed", At: o.length})
		}
	}
	if o.Exit != "" && checks == nil {
		text := "the test binary ended with " + o.Exit + " outside the test" + o.lastWords()
		checks = append(checks, trial.Failure{How: trial.MainExit, Text: text, Message: strings.TrimSpace(o.lastWords()), At: o.length})
	}
	return checks
}

// afterTests returns what was printed after the last line of package testing.
func (o testOutput) afterTests() string {
	_, rest, _ := strings.Cut(o.text[max(strings.LastIndexByte(o.text, '\x16'), 0):], "\n")
	if !strings.Contains(o.text, "\x16") {
		return o.text
	}
	return rest
}

// lastWords returns a newline and the line that probably says why the process has exited, or "".
func (o testOutput) lastWords() string {
	lines := strings.Split(strings.TrimSpace(o.afterTests()), "\n")
	line := lines[len(lines)-1] // as of log.Fatal
	if o.TestsEndAt > 0 && !o.hasLingered {
		line = lines[0] // as of a check for leaks, which goes on with stacks
	}
	return strings.TrimRight("\n"+strings.TrimSpace(line), "\n")
}

func (o testOutput) hang(running []*transcript.Test) trial.Failure {
	f := trial.Failure{How: trial.Hang, Text: describeHang(o.Hang), At: o.length, IsFatal: true}
	if o.Hang.IsForGood {
		f.How = trial.Deadlock
	}
	if running != nil {
		f.Test = running[0].Name
	}
	for _, g := range stack.Parse(o.Hang.Test) {
		if waitsForOther := g.Calls("testing.(*T).Run") || g.Calls("testing.(*T).Parallel"); g.Calls("testing.tRunner") && !waitsForOther {
			if f.Callers = userFrames(g.Frames); len(f.Callers) > 0 && !g.Calls("testing/synctest.Test") { // which goes on in another
				break
			}
		}
	}
	return f
}
