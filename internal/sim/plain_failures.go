package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/datarace"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/text/ginkgo"
	"github.com/distkit/dist/internal/text/testify"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file finds the failures in a trial of plain tests.

// A How is a way in which a test can fail. The identities of known failures begin with these texts, so they can never change.
type How string

// The ways.
const (
	Check    How = "a check failed"
	Panic    How = "a panic"
	Race     How = "a data race"
	Exit     How = "an exit"
	MainExit How = "TestMain fails"
	Hang     How = "a hang"
	Deadlock How = "a deadlock" // a hang that no more time could end
	Stuck    How = "a goroutine is stuck"
	TooLong  How = "it takes longer than the timeout"
	OnReal   How = "it fails on real Go"
)

// A PlainFailure is one failure of a test.
type PlainFailure struct {
	Test    string
	How     How
	Text    string        // begins with its place, if it has one: "kv_test.go:12: lost"
	Message string        // the part of that which tells it from other failures of the same callers
	Callers []stack.Frame // in the user's code, the innermost first
	At      time.Duration // of virtual time

	IsFatal    bool // it has ended the trial
	IsAfterEnd bool // the test had returned
}

// Origin returns a text that is equal for the failures of one build that come from the same code in the same way.
func (f PlainFailure) Origin() string {
	origin := string(f.How)
	for _, frame := range f.Callers {
		origin += " " + frame.Position()
	}
	return origin
}

// Identity returns what tells the failure from others even after unrelated edits. It reads the source.
func (f PlainFailure) Identity() finding.Identity {
	return finding.Identify(string(f.How), finding.Gist(f.Message), f.Callers)
}

// plainOutput is a report, with its output parsed.
type plainOutput struct {
	job.OrdinaryRun
	job.Observed
	Races       []datarace.Report
	text        string
	log         *transcript.Test
	cutFraming  func(line string) (text, framing string)
	length      time.Duration // of the trial
	hasLingered bool
}

// workedFor returns the test to blame for what a goroutine has done that some test has started. A server of a parent, or of TestMain,
// works for the subtest that is running, if that is only one.
func (o plainOutput) workedFor(starter string) string {
	running := o.log.Innermost(func(t *transcript.Test) bool { return t.IsRunning() && transcript.Contains(starter, t.Name) })
	if len(running) == 1 {
		return running[0].Name
	}
	return starter
}

// isBlamedForRace reports whether package testing has failed a test for a data race. It blames all tests that are running.
func (o plainOutput) isBlamedForRace(f job.Failure) bool {
	return o.Races != nil && slices.ContainsFunc(f.Callers, func(f stack.Frame) bool { return f.Function == "testing.(*common).checkRaces" })
}

// checks returns the data races, and the failures that the tests have reported to package testing.
func (o plainOutput) checks() (all []PlainFailure) {
	for _, r := range o.Races {
		race := PlainFailure{Test: r.Test, How: Race, Text: r.String(), Callers: r.Sites(), At: o.length}
		if i := slices.IndexFunc(o.Failures, o.isBlamedForRace); race.Test == "" && i >= 0 { // TestMain has started its goroutine
			race.Test = o.Failures[i].Test
		}
		if !slices.ContainsFunc(all, func(old PlainFailure) bool { return old.Test == race.Test && old.Origin() == race.Origin() }) {
			all = append(all, race)
		}
	}
	for _, f := range slices.DeleteFunc(slices.Clone(o.Failures), o.isBlamedForRace) {
		text := transcript.LastMessage(o.text[:min(f.Printed, len(o.text))], o.cutFraming)
		_, message, _ := strings.Cut(text, ": ")
		next := PlainFailure{
			Test: f.Test, How: Check, At: f.At, Callers: userFrames(f.Callers),
			Text: trial.Failure{Text: cmp.Or(text, f.Test+" failed")}.Line(), Message: testify.Summary(message), // the log has the rest
		}
		if i := slices.IndexFunc(f.Callers, stack.Frame.IsPanic); i > 0 {
			if strings.HasPrefix(f.Callers[i-1].Function, "testing.") { // which lets the panic go on
				continue
			}
			next.How = Panic // a framework has recovered from it
		}
		isRepeat := slices.ContainsFunc(all, func(old PlainFailure) bool { // as FailNow after Error
			return old.Test == next.Test && old.Origin() == next.Origin() && (text == "" || old.Text == next.Text)
		})
		switch specs := ginkgoFailures(next, o.text, text); {
		case specs != nil:
			all = append(all, specs...)
		case !isRepeat && !(text == "" && hasFailedJustBefore(all, next)):
			all = append(all, next)
		}
	}
	return all
}

// hasFailedJustBefore reports whether a failure without a message only ends a test that has said what is wrong.
func hasFailedJustBefore(earlier []PlainFailure, f PlainFailure) bool {
	return slices.ContainsFunc(earlier, func(old PlainFailure) bool { return old.Test == f.Test && old.At == f.At && old.How != Race })
}

// ginkgoFailures returns those of the specs, if a failure has no message of its own.
func ginkgoFailures(f PlainFailure, output, message string) (all []PlainFailure) {
	if message != "" {
		return nil
	}
	for _, spec := range ginkgo.Failures(output) {
		at := stack.Frame{File: spec.File, Line: spec.Line}
		f.Text, f.Message, f.Callers, f.How = at.Place()+": "+spec.Message, spec.Message, []stack.Frame{at}, Check
		if spec.IsPanic {
			f.How = Panic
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
func (o plainOutput) withEnd(checks []PlainFailure) []PlainFailure {
	running := o.log.Innermost((*transcript.Test).IsRunning)
	end := PlainFailure{Test: o.workedFor(o.EndedBy), How: Exit, At: o.length, IsFatal: true}
	status := cmp.Or(o.Exit, "exit status 0")
	crash, hasCrashed := o.crash()
	switch {
	case o.Hang != nil:
		return append(checks, o.hang(running))
	case hasCrashed:
		end.How, end.Text, end.Message, end.Callers = Panic, crash.Text, crash.Message, crash.Callers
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
	if end.How == Exit {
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
func (o plainOutput) withSilentFailures(checks []PlainFailure) []PlainFailure {
	for _, t := range o.log.Innermost(func(t *transcript.Test) bool { return t.Verdict == transcript.Fail }) { // as an Example does
		isBystander := slices.ContainsFunc(o.Failures, func(f job.Failure) bool { return f.Test == t.Name && o.isBlamedForRace(f) })
		if !isBystander && !slices.ContainsFunc(checks, func(f PlainFailure) bool { return transcript.Contains(t.Name, f.Test) }) {
			checks = append(checks, PlainFailure{Test: t.Name, How: Check, Text: t.Name + " failed", At: o.length})
		}
	}
	if o.Exit != "" && checks == nil {
		text := "the test binary ended with " + o.Exit + " outside the test" + o.lastWords()
		checks = append(checks, PlainFailure{How: MainExit, Text: text, Message: strings.TrimSpace(o.lastWords()), At: o.length})
	}
	return checks
}

// afterTests returns what was printed after the last line of package testing.
func (o plainOutput) afterTests() string {
	_, rest, _ := strings.Cut(o.text[max(strings.LastIndexByte(o.text, '\x16'), 0):], "\n")
	if !strings.Contains(o.text, "\x16") {
		return o.text
	}
	return rest
}

// lastWords returns a newline and the line that probably says why the process has exited, or "".
func (o plainOutput) lastWords() string {
	lines := strings.Split(strings.TrimSpace(o.afterTests()), "\n")
	line := lines[len(lines)-1] // as of log.Fatal
	if o.TestsEndAt > 0 && !o.hasLingered {
		line = lines[0] // as of a check for leaks, which goes on with stacks
	}
	return strings.TrimRight("\n"+strings.TrimSpace(line), "\n")
}

// crash returns the panic that has ended the process. Only its innermost function counts: the others depend on who got there first.
func (o plainOutput) crash() (f PlainFailure, ok bool) {
	message, frames := firstPanic(o.afterTests())
	if message == "" || o.Exit != "exit status 2" {
		return f, false
	}
	f.Text, f.Message = message, message
	if len(frames) > 0 {
		f.Text, f.Callers = frames[0].Place()+": "+message, frames[:1]
	}
	return f, true
}

func (o plainOutput) hang(running []*transcript.Test) PlainFailure {
	f := PlainFailure{How: Hang, Text: describeHang(o.Hang), At: o.length, IsFatal: true}
	if o.Hang.IsForGood {
		f.How = Deadlock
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

// stuck returns the failures for goroutines that a trial has left stuck for good.
func (o plainOutput) stuck(found []facts.Stuck) (all []PlainFailure) {
	for i, f := range failuresOf(found) {
		at := stack.Frame{Function: found[i].Function, File: found[i].Place}
		all = append(all, PlainFailure{How: Stuck, Text: f.Text, Message: found[i].Wait, Callers: []stack.Frame{at}, At: o.length, IsAfterEnd: true})
	}
	return all
}
