//go:build linux && (amd64 || arm64)

package machine

import (
	"slices"

	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/sim/job"
)

// This file follows plain tests: see job.Plain. It uses no map, which would draw its seed from the numbers of the test's process.

var (
	plain            job.Observed
	hasEnder         bool     // plain.EndedBy is set
	variables        []string // sorted
	readsEnvironment bool
)

func noteVariable(name string) {
	if i, has := slices.BinarySearch(variables, name); !has {
		variables = slices.Insert(variables, i, name)
	}
}

func noteFailure(test string, callers []uintptr) {
	frames, repeats := framesOf(callers), 0
	for _, f := range slices.Backward(plain.Failures[max(len(plain.Failures)-4*job.MaxRepeats, 0):]) { // a table can have thousands of subtests
		if f.Test == test && slices.Equal(f.Callers, frames) {
			repeats++
		}
	}
	if repeats == job.MaxRepeats {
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
	for _, d := range slices.Concat(faked, used, denials) {
		request := facts.Request(d.what, d.asker)
		run.Limits = append(run.Limits, job.Limit{Test: d.test, Request: request, IsAfterFailure: d.isAfterFailure})
	}
	run.Inputs, run.Efforts = inputs(), effortsSoFar()
	if Job.Plain.ListsDice {
		run.Dice = slices.Concat(setUpDice, trialDice.Rolled())
	}
	r.Plain = &run
}

func inputs() *job.Inputs {
	in := &job.Inputs{Variables: variables, Environment: readsEnvironment}
	for _, f := range Kernel.FS.Real {
		in.Files = append(in.Files, job.File(f))
	}
	return in
}
