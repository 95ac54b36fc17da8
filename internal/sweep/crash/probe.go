package crash

import (
	"cmp"
	"context"
	"hash/maphash"
	"slices"

	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/sweep/crash/crashstate"
	"github.com/distkit/dist/internal/sweep/crash/verifier"
)

// A probe is a state to verify.
type probe struct {
	take  *take
	state crashstate.State
	rank  int // 0 is the intact directory, and simple cases come first

	control *control // the same run without its injected error; nil if there is nothing to compare

	// These are set when it has been verified.
	passed    bool
	changes   string // what verify has done to the directory; only if inspected is set
	inspected bool
}

func (t *take) probes(states []crashstate.State) []*probe {
	all := make([]*probe, len(states))
	for i, state := range states {
		all[i] = &probe{take: t, state: state}
	}
	return all
}

func (p *probe) tree() crashstate.Tree { return p.take.Tree(p.state) }

// first returns the probe of the first crash, which is p itself unless p crashes a recovery.
func (p *probe) first() *probe { return cmp.Or(p.take.after, p) }

// followsError reports whether an error was injected into the probe's take.
func (p *probe) followsError() bool {
	injected, _ := p.take.Failure()
	return injected != ""
}

// acked returns the keys of fill, and then those that verify has acknowledged before a second crash.
func (p *probe) acked() []string {
	own := p.take.keys[:p.state.Acks]
	if first := p.take.after; first != nil {
		return slices.Concat(first.acked(), own)
	}
	return own
}

// keysAreFilled reports whether the probe's keys follow from their number.
func (s *sweep) keysAreFilled(p *probe) bool {
	return p.first().take == s.filled && (p == p.first() || p.state.Acks == 0)
}

// crashes returns the points and models that a failure is attributed to.
func (p *probe) crashes() []crashstate.Crash {
	if first := p.take.after; first != nil {
		return []crashstate.Crash{{Point: first.state.Point, Model: crashstate.Recovery}}
	}
	return p.state.Crashes
}

// An identity is equal for probes that give verify the same input.
type identity struct {
	tree, keys uint64
	acks       int
	because    *excuse.Excuse
}

var keySeed = maphash.MakeSeed()

// isNew reports whether it has not been called with an equal probe before. One with an excuse does not stand in for one
// without.
func (s *sweep) isNew(p *probe) (isNew bool) {
	id := identity{tree: p.tree().Hash(), acks: len(p.acked())}
	if !s.keysAreFilled(p) {
		for _, key := range p.acked() {
			id.keys = maphash.Comparable(keySeed, [2]uint64{id.keys, maphash.String(keySeed, key)})
		}
	}
	own := id
	own.because = s.excuseFor(p)
	s.locked(func() { isNew, s.seen[own] = !s.seen[id] && !s.seen[own], true })
	return isNew
}

// plan counts some probes as due, and ranks them after all earlier ones.
func (s *sweep) plan(probes []*probe) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range probes {
		p.rank = s.planned
		s.planned++
	}
}

func (s *sweep) checkAll(ctx context.Context, probes []*probe) error {
	return inParallel(ctx, len(probes), func(ctx context.Context, i int) error { return s.check(ctx, probes[i]) })
}

// maxInspected bounds the bytes that are read back into memory after verify.
const maxInspected = 16 << 20

// try verifies a probe.
func (s *sweep) try(ctx context.Context, p *probe) (verifier.Result, error) {
	tree := p.tree()
	r, err := s.verifyTree(ctx, tree, p.acked(), func(dir string) {
		if p.inspected && tree.Size() <= maxInspected {
			after, _ := crashstate.Read(dir) // if verify has made it unreadable, that is a change too
			p.changes = crashstate.Changes(tree, after)
		}
	})
	p.passed = r.Symptom == ""
	return r, err
}

// check verifies a probe, and files its failure. The intact directory has to come first: it shows how long verify takes.
func (s *sweep) check(ctx context.Context, p *probe) error {
	r, err := s.try(ctx, p)
	if err != nil {
		return err
	}
	s.count(p, r)
	if p.passed {
		return nil
	}
	f := failure{p, r}
	symptom := s.symptomOf(f)
	simpler, err := s.withoutError(ctx, f) // if that is interrupted, f is still reported
	s.locked(func() { s.groupsOf(s.excuseFor(p)).add(symptom, f, simpler) })
	if err != nil || simpler == nil {
		return err
	}
	return s.checkDropped(ctx, p)
}

// count adds a verified probe to the totals, and adapts the timeout to its result.
func (s *sweep) count(p *probe, r verifier.Result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case r.Hung && (p.rank == 0 || s.excuseFor(p) == nil):
		s.timeout = max(hungTimeout, slowdown*s.usual)
	case p.rank == 0:
		s.usual, s.timeout = r.Took, max(minTimeout, slowdown*r.Took)
	}
	s.verified++
	if p.take.after != nil {
		s.byModel[crashstate.Recovery]++
	} else {
		s.byModel[p.state.Model]++
	}
}

// followsRestart reports whether a probe crashes a process that was started after a failed sync of fill.
func (s *sweep) followsRestart(p *probe) bool {
	return p.take.after != nil && p.first().take != s.filled
}

// excuseFor returns why a failure of a probe would not fail the test, or nil if it would.
func (s *sweep) excuseFor(p *probe) *excuse.Excuse {
	if s.followsRestart(p) {
		return nil
	}
	switch p := p.first(); {
	case p.state.Model == crashstate.Unrelated:
		return excuse.UnrelatedSync
	case p.state.Model == crashstate.POSIX:
		return excuse.UnsyncedName
	case p.take.TornAtCreation(p.state):
		return excuse.TornAtCreation
	case p.take != s.filled && p.take.HasNoData(p.state):
		return excuse.ErrorAtCreation
	case p.state.Model == crashstate.Subsector:
		return excuse.SubsectorTear
	}
	return nil
}
