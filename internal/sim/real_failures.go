package sim

import (
	"cmp"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/distkit/dist/internal/failure/datarace"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/source"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/lazy"
	"github.com/distkit/dist/internal/text/testify"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file finds the failures in a run on real Go. They have the same form as those of a trial, so that one entry can accept both.

// RealFailures returns the failures in a run of the tests of some directory. It returns nil only if the package has not failed, or has
// not been built.
func RealFailures(ran *transcript.Package, dir string) []trial.Failure {
	if ran.Verdict != transcript.Fail || ran.IsNotBuilt {
		return nil
	}
	root := ran.Root()
	all, ends := racesIn("", ran.Output), endOf(ran)
	for t := range root.All() {
		all = append(all, racesIn(t.Name, t.Output())...)
	}
	hasRace := all != nil
	for t := range root.All() {
		own := checksOf(t, dir)
		isCrashed := slices.ContainsFunc(ends, func(end trial.Failure) bool { return end.Test == t.Name })
		if own == nil && t.Verdict == transcript.Fail && t.FirstFailure() == t && !isCrashed {
			own = []trial.Failure{silentFailure(t)}
		}
		all = append(all, slices.DeleteFunc(own, func(f trial.Failure) bool { return hasRace && f.Message == blamedForRace })...)
	}
	if all = append(all, ends...); all == nil {
		text := oneLine(ran.Output)
		all = []trial.Failure{{How: trial.MainExit, Text: "TestMain fails", Message: text, Meaning: released(finding.Gist(text))}}
		if late, ok := panicOf(ran.Output); ok {
			all[0].Text = late.Text + ", after the tests had passed"
		}
	}
	for i := range all {
		all[i].IsReal = true
	}
	identify(all)
	return all
}

// released returns the meaning of a failure that had a gist in release 6a951742. Files of known failures still have that.
func released(gist string) trial.Meaning {
	return trial.Meaning{Identity: finding.Identity{Released: gist}}
}

// blamedForRace is what package testing says of each test that runs during a data race.
const blamedForRace = "race detected during execution of test"

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

func racesIn(test, output string) (all []trial.Failure) {
	for _, r := range datarace.Parse(output) {
		all = append(all, trial.Failure{Test: test, How: trial.Race, Text: r.String(), Callers: r.Sites(), Meaning: released(finding.DataRace(r.Sites()).Signature)})
	}
	return all
}

var (
	placedMessage = lazy.Regexp(`(?m)^(\S+\.go):(\d+): (.*(?:\n    .*)*)`)
	leadingPlace  = lazy.Regexp(`^\S+\.go:\d+: `)
	loggingCall   = lazy.Regexp(`\.(Log|Error|Fatal)f?\(`)
)

// checksOf returns the failed checks of a test itself. Real Go does not tell which messages have failed a test, so it has all but those
// that the source shows to come from t.Log.
func checksOf(t *transcript.Test, dir string) (all []trial.Failure) {
	if t.Verdict != transcript.Fail {
		return nil
	}
	output := t.Output()
	for _, m := range placedMessage().FindAllStringSubmatch(output, -1) {
		at := stack.Frame{File: m[1]}
		if at.Line, _ = strconv.Atoi(m[2]); !filepath.IsAbs(at.File) {
			at.File = filepath.Join(dir, at.File)
		}
		if !isLog(at) {
			first, _, _ := strings.Cut(m[3], "\n")
			message := testify.Summary(m[3])
			all = append(all, trial.Failure{
				Test: t.Name, How: trial.Check, Text: at.Place() + ": " + message, Message: message, Callers: []stack.Frame{at},
				Meaning: released(finding.Gist(first)),
			})
		}
	}
	for _, spec := range ginkgoFailures(trial.Failure{Test: t.Name}, output, "") {
		spec.Released = filepath.Base(spec.Callers[0].File) + " " + spec.Gist()
		all = append(all, spec)
	}
	return all
}

// isLog reports whether a line of the source calls Log or Logf.
func isLog(at stack.Frame) bool {
	lines := source.Lines(at.File)
	if at.Line < 1 || at.Line > len(lines) {
		return false
	}
	call := loggingCall().FindStringSubmatch(lines[at.Line-1])
	return call != nil && call[1] == "Log"
}

// silentFailure returns the failure of a test that has no failed check. What an Example has printed tells one from another.
func silentFailure(t *transcript.Test) trial.Failure {
	f := trial.Failure{Test: t.Name, How: trial.Check, Text: t.Name + " failed", Meaning: released(finding.Gist(oneLine(t.Output())))}
	if strings.HasPrefix(t.Name, "Example") {
		f.Message = oneLine(t.Output())
		return f
	}
	for line := range strings.Lines(t.Output()) {
		if line = strings.TrimSpace(line); line != "" {
			f.Log = append(f.Log, validText(leadingPlace().ReplaceAllString(line, "")))
		}
	}
	f.Log = slices.Clone(f.Log[max(len(f.Log)-maxLog, 0):])
	return f
}

// maxLog is how many of its last lines stand for such a failure.
const maxLog = 5

// endOf returns what has ended the process before its tests; nil if nothing has. A timeout is a failure of each test that was running.
func endOf(ran *transcript.Package) (all []trial.Failure) {
	if ran.HasEnded {
		return nil
	}
	running := ran.Root().Innermost((*transcript.Test).IsRunning)
	end := crashOf(ran, running)
	if !strings.HasPrefix(end.Message, "panic: test timed out after ") {
		return []trial.Failure{end}
	}
	end.How, end.Text, end.Message, end.Callers = trial.Hang, end.Message, "", nil
	for _, t := range running {
		end.Test = t.Name
		all = append(all, end)
	}
	if all == nil {
		return []trial.Failure{end}
	}
	return all
}

// crashOf returns the panic or the exit with which a process has ended, while some tests were running.
func crashOf(ran *transcript.Package, running []*transcript.Test) trial.Failure {
	end := trial.Failure{IsFatal: true}
	last := &transcript.Test{}
	if running != nil {
		last = running[0]
	}
	// go test gives the trace to the test that has printed last. That is the top-level one, if the goroutine of a test has panicked.
	for _, t := range slices.Backward(slices.Collect(ran.Root().All())) {
		if crash, ok := panicOf(t.Output()); ok && t.HasFailed() {
			end, last = crash, lastFailed(t)
			break
		}
	}
	if crash, ok := panicOf(ran.Output); ok && end.How == "" {
		end = crash
	}
	if end.How == "" {
		lines := strings.Split(strings.TrimSpace(cmp.Or(last.Output(), ran.Output)), "\n")
		end.How, end.Message = trial.Exited, strings.TrimSpace(lines[len(lines)-1])
		end.Text = "the test binary ended: " + cmp.Or(excerpt.FirstLine(end.Message), "it has printed nothing")
		end.Released = finding.Gist(oneLine(cmp.Or(last.Output(), ran.Output)))
	}
	end.Test = last.Name
	return end
}

// panicOf returns the first panic in some output. Only its innermost function counts: the others depend on who got there first.
func panicOf(output string) (f trial.Failure, ok bool) {
	message, frames := firstPanic(output)
	f = trial.Failure{How: trial.Panic, Text: message, Message: message, IsFatal: true, Meaning: released(finding.Gist(message))}
	if len(frames) > 0 {
		f.Text, f.Callers = frames[0].Place()+": "+message, frames[:1]
	}
	return f, message != ""
}

// firstPanic returns the message of the first panic in some output, or "", and its frames in the user's code.
func firstPanic(rest string) (message string, frames []stack.Frame) {
	for line := range strings.Lines(rest) {
		rest = rest[len(line):]
		p, ok := stack.ParsePanic(strings.TrimSpace(line))
		if !ok {
			continue
		}
		if all := stack.Parse(rest); len(all) > 0 {
			return p.Message, stack.OfUser(all[0].Frames)
		}
	}
	return "", nil
}

// lastFailed returns the innermost of the last subtests, as far as they have failed, or else t.
func lastFailed(t *transcript.Test) *transcript.Test {
	for _, a := range slices.Backward(t.Acts) {
		if a.Subtest != nil && a.Subtest.HasFailed() && !a.Subtest.IsPaused {
			return lastFailed(a.Subtest)
		} else if a.Subtest != nil && !a.Subtest.IsParallel {
			break
		}
	}
	return t
}
