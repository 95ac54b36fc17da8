//go:build linux && (amd64 || arm64)

package machine

import (
	"slices"
	"time"

	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/sim/hangwatch"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/kernel"
	"github.com/distkit/dist/internal/sim/record"
)

// This file lets a trial that has passed run on, so that goroutines finish, or show that they are stuck. Of what they do
// meanwhile, only a crash is reported.

// exits tells that the test's process is paused, because it has tried to exit.
var exits = make(chan struct{}, 1)

var (
	isRunningOn bool          // the trial is over
	heldStatus  int           // with which the test's process has tried to exit before that
	crashedAt   time.Duration // just after the test's process has tried to exit with an error since then; 0 if it has not
)

// beforeExit is called by a goroutine that is about to end its process. It does not return if that is a test that has passed.
func (b *body) beforeExit(status int) {
	if status == crashStatus {
		withRecorder(func(r *recorder) { r.note(b, record.Event{Op: record.Crash}, ownCallers()) })
	}
	if b.process != Test {
		b.beforeEnd(status == 0 && b.isTestBinary) // a program's main function leaves its idle goroutines behind
		if b.process.IsEmbedded() {                // the other goroutines of the test's process go on at once
			b.process.Exit(status)
		}
		return
	}
	if status != 0 && !isRunningOn {
		b.survive(status)
		if noteEnd(); !Job.Records || Job.IsSearch() {
			return
		}
		heldStatus = status
	} else if status != 0 && crashedAt == 0 {
		crashedAt = now() + 1
	}
	b.flush()
	pause(b.handle, true)
	exits <- struct{}{}
	select {}
}

// A budget bounds the cost of running on, since a test may leave busy servers behind. Turns repeat exactly. CPU time does not, and
// is a limit only for turns that compute for long.
type budget struct {
	time  time.Duration // virtual
	step  time.Duration // the longest between two checks
	turns uint64
	cpu   time.Duration

	skips bool // it leaves out the checks before which nothing can have run
}

var (
	// confirming is spent only while a goroutine stays in one wait for a lock, which is rare in a correct program.
	confirming = budget{time: deadlockTime, step: time.Second, turns: 500_000, cpu: 5 * time.Second}
	// unstopped covers the time that nodes have taken to stop in the first run.
	unstopped = budget{time: 15 * time.Second, step: 100 * time.Millisecond, turns: 50_000, cpu: time.Second}
)

const settlingTime = time.Minute

// settling returns the budget that every trial gets, which is a fraction of its own cost.
func settling() budget {
	return budget{time: settlingTime, step: 100 * time.Millisecond, turns: 1000 + turns()/10, cpu: 50*time.Millisecond + CPU()/5, skips: true}
}

func turns() uint64 {
	n, _, _ := progress(bodyOf(Test).handle, 0)
	return n
}

// runOnAfterExit resumes the test's process, and returns what becomes of it.
func runOnAfterExit() (e job.Epilogue) {
	pause(bodyOf(Test).handle, false)
	endedAt := now()
	e.Stuck = runOn(settling(), Kernel.Processes()...)
	if !Job.IsSearch() {
		e.Inputs, e.Effort = inputs(), effortSince()
		e.Effort.Work += time.Duration(leakSearches) * leakSearchTime
		if crashedAt > 0 && crashedAt <= endedAt+settlingTime { // the wait for a lock's holder may have run on for much longer
			e.CrashedAfter = crashedAt - tests.TestsEndAt
		}
	}
	return e
}

// runOnForRecord resumes the test's process, whatever its result, and returns the record. So that has what a delayed goroutine was
// about to do, and which goroutines never go on.
func runOnForRecord() *record.Record {
	select {
	case <-Test.Done:
	default:
		pause(bodyOf(Test).handle, false)
		runOn(settling(), Kernel.Processes()...)
	}
	return recording.end(Kernel.Processes()...)
}

// hasTimer reports whether the process of test functions has a timer, whose function may yet crash it.
func hasTimer() bool {
	_, _, left := progress(bodyOf(Test).handle, settlingTime)
	return !Job.IsSearch() && left > 0
}

// runOn inspects some processes after they have run for a budget, and returns all findings of the trial.
func runOn(first budget, processes ...*kernel.Process) []facts.Stuck {
	if len(userGoroutines(processes...)) == 0 && !hasTimer() {
		return stuck
	}
	isRunningOn = true
	setLimits(time.Second, job.MaxCPU, job.LimitsOf(hasDetector()).Memory, nil)
	if first.spend(func() bool { return true }) {
		began := now()
		isUnconfirmed := func(g userGoroutine) bool { return g.waitsForLock() && g.waited >= now()-began && !g.isStuck() }
		if confirming.spend(func() bool { return slices.ContainsFunc(userGoroutines(processes...), isUnconfirmed) }) {
			outlastSleepers(processes)
		}
	}
	inspect(processes...)
	return stuck
}

// outlastSleepers lets the processes run until all sleeps and timers that they have now are over, while some goroutine has waited
// for a lock for long. Its holder may merely sleep.
func outlastSleepers(processes []*kernel.Process) {
	longest, began := time.Duration(0), now()
	for _, p := range processes {
		_, sleep, timer := progress(bodyOf(p).handle, hangwatch.MaxTime)
		longest = max(longest, sleep, timer)
	}
	isSuspect := func(g userGoroutine) bool {
		return g.waitsForLock() && g.waited >= deadlockTime+now()-began && !g.isLeaked
	}
	b := confirming
	b.time, b.step = longest+time.Second, longest/64+time.Second
	b.spend(func() bool { return longest > 0 && slices.ContainsFunc(userGoroutines(processes...), isSuspect) })
}

// spend lets the processes run while that is useful. It returns false if they cannot go on, as after a panic of the test.
func (b budget) spend(isUseful func() bool) (canGoOn bool) {
	end, lastTurn, lastCPU := now()+b.time, turns()+b.turns, CPU()+b.cpu
	for step := time.Millisecond; now() < end && isUseful(); step = min(2*step, b.step) {
		if turns() > lastTurn || CPU() > lastCPU {
			break
		}
		wait := step
		if b.skips && step == b.step {
			wait = max(min(timeToWork(), end-now()).Truncate(step), step)
		}
		select {
		case <-time.After(wait):
			lastTurn++ // this goroutine's own
		case <-exits:
			return false
		case <-reports:
			return false
		}
	}
	return true
}
