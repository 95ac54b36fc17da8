//go:build linux && (amd64 || arm64)

package machine

import (
	"time"

	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/sim/job"
)

// This file has the border between the set-up of a test binary and its tests. It measures both, and lets many trials share the former:
// see job.Job.IsSetUp.

// setUpEnds tells that the test's process is paused after a shared set-up.
var setUpEnds = make(chan struct{}, 1)

var (
	efforts        facts.Efforts
	lastEffort     facts.Effort // all that the real process had done at the last call of effortSince
	haveTestsBegun bool
)

// These are about what a quick machine needs.
const (
	unitTime       = 60 * time.Nanosecond // for a unit of work: see sim_polling.go in the runtime
	turnTime       = 300 * time.Nanosecond
	kilobyteTime   = 2 * time.Microsecond // to allocate that, and to compute what it holds
	leakSearchTime = time.Millisecond     // of a small heap
)

// effortSince returns the effort since its last call.
func effortSince() facts.Effort {
	work, turns, bytes := effort()
	before := lastEffort
	lastEffort = facts.Effort{Work: time.Duration(work)*unitTime + time.Duration(turns)*turnTime + time.Duration(bytes>>10)*kilobyteTime, Allocated: bytes}
	return facts.Effort{Work: lastEffort.Work - before.Work, Allocated: lastEffort.Allocated - before.Allocated}
}

// effortsSoFar is called at the end of a trial.
func effortsSoFar() facts.Efforts {
	if !haveTestsBegun {
		return facts.Efforts{SetUp: effortSince(), SetUpVaries: true}
	}
	efforts.Tests = effortSince()
	return efforts
}

// beginTests runs on the goroutine that is about to run the tests. It reports whether it has paused that one's process.
func beginTests() (isPaused bool) {
	if haveTestsBegun { // TestMain runs them again
		return false
	}
	haveTestsBegun, efforts = true, facts.Efforts{SetUp: effortSince(), SetUpVaries: !isUnvaried()}
	if Job.IsSetUp {
		pause(bodyOf(Test).handle, true)
		setUpEnds <- struct{}{}
	}
	return Job.IsSetUp
}

// followSetUp goes on with the job that follows a shared set-up.
func followSetUp() {
	prepareRuntimeToSave()
	if mode == job.SavedAfterSetUp {
		save()
	}
	readJob()
	Kernel.Reseed(Job.Seed)
	Kernel.Queue.Trace.Sum ^= Job.Seed
	applyJob()
	Vary(Job.Vary, Job.Yields)
	effortSince()
	time.Sleep(Job.Delay)
	pause(bodyOf(Test).handle, false)
}
