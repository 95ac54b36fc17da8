package crash

import (
	"context"
	"slices"
	"sync"

	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/sweep/crash/crashstate"
)

// This file decides whether a failure after an injected error needs that error.

// A control is a run without an error, with which the runs that have one are compared. Its states are verified only once one of those
// has failed, so they cost a passing sweep nothing, and never fail a test by themselves.
type control struct {
	take *take

	once     sync.Once
	failures []controlFailure // the worst first
	err      error
}

type controlFailure struct {
	failure
	symptom string
	crashstate.Circumstances
}

// maxControls is how many states of a control are verified, unless they are of more kinds.
const maxControls = 300

// withoutError returns a failure that needs no injected error and may have the same cause as f, or nil if there is none.
func (s *sweep) withoutError(ctx context.Context, f failure) (*failure, error) {
	c := f.control
	if c == nil || s.excuseFor(f.probe) == excuse.ErrorAtCreation {
		return nil, nil
	}
	c.once.Do(func() { c.failures, c.err = s.verifyControl(ctx, c.take) })
	symptom := s.symptomOf(f)
	circumstances := f.take.Circumstances(f.state)
	for _, other := range c.failures {
		if other.symptom == symptom && other.MayExplain(circumstances) {
			return &other.failure, c.err
		}
	}
	return nil, c.err
}

// verifyControl returns the failures of a take, in the models that follow an error.
func (s *sweep) verifyControl(ctx context.Context, t *take) (failures []controlFailure, err error) {
	states, err := t.States(ctx, s.seed)
	if err != nil {
		return nil, err
	}
	probes := t.probes(slices.DeleteFunc(states, func(state crashstate.State) bool { return state.Model > crashstate.Names }))
	for i, p := range probes {
		p.rank = i + 1
	}
	probes, kinds := diverse(probes, (*probe).kind)
	s.locked(func() { probes = atMost(s, max(maxControls, kinds), probes, "states without an error") })
	err = inParallel(ctx, len(probes), func(ctx context.Context, i int) error {
		p := probes[i]
		r, err := s.try(ctx, p)
		if err != nil || p.passed {
			return err
		}
		f := failure{p, r}
		found := controlFailure{f, s.symptomOf(f), t.Circumstances(p.state)}
		s.locked(func() { failures = append(failures, found) })
		return nil
	})
	slices.SortFunc(failures, func(a, b controlFailure) int { return worstFirst(a.probe, b.probe) })
	return failures, err
}

// checkDropped verifies the effect of a failed sync alone, at the point of a probe where a loss that needs no error may hide it.
func (s *sweep) checkDropped(ctx context.Context, p *probe) error {
	whole, damaged, ok := p.take.OnlyDropped(p.state)
	if !ok {
		return nil
	}
	before := &probe{take: p.take, state: whole}
	if _, err := s.try(ctx, before); err != nil || !before.passed {
		return err
	}
	// It needs no control: the error is all that sets it apart from a state that has passed.
	after := &probe{take: p.take, state: damaged}
	s.plan([]*probe{after})
	return s.check(ctx, after)
}
