package crash

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/sweep/crash/crashstate"
	"github.com/distkit/dist/internal/sweep/crash/verifier"
)

// This file finds out whether a sweep could have failed.

// settle accounts for the sweep's items, and reports whether it has passed.
func (s *sweep) settle() (passed bool) {
	s.t.Helper()
	items, failed := s.evidenceItems.With(s.evidenceOfAcks()...), s.groups.states > 0
	if failed {
		items = items.OfFailedRun()
	}
	return account.Settle(s.t, items...) == evidence.Pass && !failed
}

// evidenceOfAcks returns an item if fill may have delayed its Acks.
func (s *sweep) evidenceOfAcks() evidence.List {
	if s.filled.Acks < 2 || s.filled.OperationsAfterAck() > 0 {
		return nil
	}
	cause := evidence.Always
	if s.concurrent { // one group commit has served all writers, which need not happen again
		cause = evidence.Chance
	}
	return evidence.List{evidence.Ack.Unmet("", cause, "fill acknowledges its writes only after its last file operation, so no earlier crash has anything to lose")}
}

// maxLosses is about how many numbers of keys, and how many earlier states, testVerify tries before it calls verify blind.
const maxLosses = 32

// testVerify makes sure that verify can fail, by giving it keys whose writes are missing. The first try is usually enough.
func (s *sweep) testVerify(ctx context.Context) (err error) {
	keys := s.filled.keys
	// isSettled reports whether verify notices a loss, or cannot be run. One that waits for its data has noticed, too.
	isSettled := func(tree crashstate.Tree, acked []string) bool {
		var r verifier.Result
		r, err = s.runOn(ctx, tree, verifier.Job{Calls: []verifier.Call{s.verifying(acked)}, Timeout: max(hungTimeout, 3*s.usual)})
		return err != nil || r.Symptom != ""
	}
	// A workload may delete what it has written, so that only some numbers of keys have any data.
	initial := s.filled.Initial()
	stride := len(keys)/maxLosses | 1 // odd, in case puts and deletes alternate
	for n := len(keys); n > 0; n = min(n-1, max(1, n-stride)) {
		if isSettled(initial, keys[:n]) {
			return err
		}
	}
	// It may only move data that was there already, as a compaction does.
	if untouched := s.filled.Untouched(); len(untouched) < len(initial) && isSettled(untouched, keys) {
		return err
	}
	// It may acknowledge only deletions, whose loss brings data back.
	states, err := s.filled.States(ctx, s.seed)
	if err != nil {
		return err
	}
	states = slices.DeleteFunc(states, func(state crashstate.State) bool { return state.Model != crashstate.Kill || state.Acks == len(keys) })
	for i := 0; i < len(states); i += 1 + len(states)/maxLosses {
		if isSettled(s.filled.Tree(states[i]), keys[:states[i].Acks+1]) {
			return err
		}
	}
	s.evidenceItems = append(s.evidenceItems, evidence.Verify.Unmet("", evidence.Always, s.name()+" passes although all that fill has written is gone"))
	return nil
}

// requireSubsector notes that verify fails on a probe whose first crash has torn a write within a sector.
//
// Other values may put a sector boundary there. But a store that checks whole sectors, as the log of etcd does, is right to reject
// the state. It passes real tears, so a file without any is the fault of the test.
func (s *sweep) requireSubsector(p *probe, gist string) {
	first := p.first()
	why := fmt.Sprintf("%s fails if an append is torn inside a sector, at an offset that other values could put on a sector boundary (%s)", s.name(), gist)
	if first.take.HasRealTear(first.state) {
		s.evidenceItems = append(s.evidenceItems, evidence.Subsector.Unmet("", evidence.Chance, why))
	} else {
		s.evidenceItems = append(s.evidenceItems, evidence.Subsector.Unmet("", evidence.Always, why+", and no write to that file spans two sectors"))
	}
}

// starves calls f, and reports whether the machine was overloaded meanwhile. Nothing else of the sweep may run, or it would be the load.
//
// A recorded process sleeps while it waits for its disk, which this process serves. So on a busy machine it can seem to hang.
func (s *sweep) starves(timeout time.Duration, f func()) bool {
	return scope.Of(s.t).Starves(timeout, func() bool {
		f()
		return true
	})
}

// requireLoad notes that an overloaded machine has kept the sweep from something.
func (s *sweep) requireLoad(why string) {
	s.evidenceItems = append(s.evidenceItems, evidence.Load.Unmet("", evidence.Chance, why+", on an overloaded machine"))
}
