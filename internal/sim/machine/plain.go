//go:build linux && (amd64 || arm64)

package machine

import (
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/sim/job"
)

// This file follows plain tests: see job.Plain. It uses no map, which would draw its seed from the numbers of the test's process.

// An event has the values of the runtime's simEvent.
type event int

const (
	eventFailure     event = iota // the test that the text names fails
	eventVariable                 // the variable that the text names is looked up
	eventEnvironment              // all variables are read
	eventTestsEnd                 // the last test has ended; the answer is how long to linger
	eventWait                     // a sleep, a timer or a deadline is set to n; the answer is added to it
	eventClock                    // the clock is read; the answer is subtracted from it
)

var (
	plain            job.Observed
	hasEnder         bool     // plain.EndedBy is set
	variables        []string // sorted
	readsEnvironment bool
)

// maxRepeats is how many failures of a test are kept that have the same callers. A loop can have any number.
const maxRepeats = 8

// followTests is called before the test's process starts.
func followTests() {
	Kernel.DeniesServers = true
	wanted := uint(1<<eventFailure | 1<<eventVariable | 1<<eventEnvironment | 1<<eventTestsEnd)
	if Job.Plain.Timing != nil {
		wanted |= 1<<eventWait | 1<<eventClock
	}
	setObserver(observe, wanted)
}

// observe runs on the goroutine that has the event. callers has its return addresses, the innermost first.
func observe(e event, text string, n time.Duration, callers []uintptr) (answer time.Duration) {
	switch e {
	case eventFailure:
		noteFailure(text, callers)
	case eventVariable:
		if i, has := slices.BinarySearch(variables, text); !has {
			variables = slices.Insert(variables, i, text)
		}
	case eventEnvironment:
		readsEnvironment = true
	case eventTestsEnd:
		plain.TestsEndAt = now()
		return Job.Plain.Linger
	case eventWait:
		return noteWait(n, callers)
	case eventClock:
		return noteReading(callers)
	}
	return 0
}

func noteFailure(test string, callers []uintptr) {
	var frames []stack.Frame
	for _, pc := range callers {
		frames = append(frames, framesAt(pc)...)
	}
	isFail := func(f stack.Frame) bool { return f.Function == "testing.(*common).Fail" }
	if i := slices.IndexFunc(frames, isFail); slices.ContainsFunc(frames[i+1:], isFail) { // a subtest passes its failure on
		return
	}
	repeats := 0
	for _, f := range plain.Failures {
		if f.Test == test && slices.Equal(f.Callers, frames) {
			repeats++
		}
	}
	if repeats == maxRepeats {
		return
	}
	printed, _ := testLog.Usage()
	plain.Failures = append(plain.Failures, job.Failure{Test: test, Printed: int(printed), At: now(), Callers: frames})
}

// noteEnd is called by a goroutine that is about to end the trial.
func noteEnd() {
	if !hasEnder {
		plain.EndedBy, hasEnder = currentTest(), true
	}
}

// completePlain adds what has been seen of the tests to the report of their trial. What they have printed so far counts even if
// they were stopped.
func completePlain(r *job.Report) {
	if stopped := r.Ordinary; stopped == nil {
		r.Ordinary = ordinaryReport(nil).Ordinary
	} else if stopped.Output == nil {
		stopped.Output = testLog.Tail(job.MaxOutput)
	}
	run := plain
	for i, d := range slices.Concat(faked, used, denials) {
		request := facts.Request(d.what, d.asker)
		run.Limits = append(run.Limits, job.Limit{Test: d.test, Request: request, IsFaked: i < len(faked), IsAfterFailure: d.isAfterFailure})
	}
	run.Spans, run.Inputs = spans(), inputs()
	r.Plain = &run
}

func inputs() *job.Inputs {
	in := &job.Inputs{Variables: variables, Environment: readsEnvironment}
	for _, f := range Kernel.FS.Real {
		in.Files = append(in.Files, job.File(f))
	}
	return in
}
