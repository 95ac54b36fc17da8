//go:build linux && (amd64 || arm64)

package machine

import (
	"slices"
	"time"

	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/kernel"
)

// This file finds the goroutines that are stuck for good. It only looks, so the trial is the same with and without it.
//
// The test's process runs on after its report has been written: see runon.go. Nodes are stopped before that, and waiting with
// the stop would change the trial. So they are inspected as they are, and if one ends while a goroutine has only begun to wait for
// a lock, the report asks for another run of the trial, which is the same until the nodes run on instead.

const (
	// deadlockTime is how long a goroutine waits for a lock before it is probably deadlocked.
	deadlockTime = time.Minute
	// contentionTime is the longest wait for a lock that is not worth another run.
	contentionTime = 100 * time.Millisecond
	// maxProofs is how many nodes that a test stops itself are searched for leaks. Each costs a collection.
	maxProofs = 8
)

var (
	stuck    []facts.Stuck // found so far
	proofs   int           // see maxProofs
	releases int           // the calls of BeforeRelease
	suspect  int           // see job.Report.RunOnAt
)

// A release is a call of BeforeRelease.
type release struct {
	number int // from 1
	at     time.Duration
}

// BeforeRelease is called by the test's process before it stops or resets the nodes of a cluster.
func BeforeRelease() {
	defer enter()()
	if !Job.FindStuck {
		return
	}
	releases++
	if releases == Job.RunOnAt {
		reports <- job.Report{}
		select {}
	}
	aside(func() {
		for _, p := range nodes() {
			bodyOf(p).released = release{releases, now()}
		}
		inspect(nodes()...)
	})
}

func nodes() []*kernel.Process {
	return slices.DeleteFunc(slices.Clone(Kernel.Processes()), func(p *kernel.Process) bool { return p == Test })
}

// beforeEnd inspects a node that is about to end. isIntact says that it still refers to whatever it has been using.
func (b *body) beforeEnd(isIntact bool) {
	isReleased := b.released.number > 0
	isFault := Job.IsSearch() && !isReleased // other faults may have stalled the holder of a lock
	if !Job.FindStuck || b.process == Test || isFault {
		return
	}
	aside(func() {
		all := userGoroutines(b.process)
		if isIntact && !isReleased && proofs < maxProofs && slices.ContainsFunc(all, userGoroutine.mayLeak) {
			proofs++
			inspect(b.process)
			return
		}
		noteStuck(all)
		isSuspect := func(g userGoroutine) bool {
			return g.waitsForLock() && g.waited >= min(now()-b.released.at, contentionTime) && g.finding().IndexIn(stuck) < 0
		}
		if suspect == 0 && slices.ContainsFunc(all, isSuspect) {
			suspect = b.released.number
		}
	})
}

// inspect records the goroutines of some processes that are stuck.
func inspect(processes ...*kernel.Process) { noteStuck(withProofs(processes...)) }

// leakSearches counts the collections of withProofs.
var leakSearches int

// withProofs is userGoroutines, but also finds out which have leaked.
func withProofs(processes ...*kernel.Process) []userGoroutine {
	all := userGoroutines(processes...)
	if slices.ContainsFunc(all, userGoroutine.mayLeak) {
		withLeaks(func() { all = userGoroutines(processes...) })
		leakSearches++
	}
	return all
}

func (g userGoroutine) isStuck() bool {
	return (g.mayLeak() && g.isLeaked) || (g.waitsForLock() && g.waited >= deadlockTime)
}

func (g userGoroutine) finding() facts.Stuck {
	s := facts.Stuck{Kind: facts.Leaked, Wait: g.state, Function: g.frame.Function, Place: g.frame.Place(), Started: g.creator.Place()}
	if g.waitsForLock() {
		s.Kind = facts.Deadlocked
	}
	if g.process != Test {
		s.Node = g.process.Host.Net.Name
	}
	return s
}

// noteStuck adds the goroutines that are stuck to the findings. It may have seen them before.
func noteStuck(all []userGoroutine) {
	var found []facts.Stuck
	for _, g := range all {
		if g.isStuck() {
			s := g.finding()
			if s.IndexIn(found) < 0 {
				found = append(found, s)
			}
			found[s.IndexIn(found)].Count++
		}
	}
	stuck = facts.MergeStuck(stuck, found)
}
