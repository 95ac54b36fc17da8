package crash

import (
	"context"
	"slices"
	"testing"

	"github.com/distkit/dist/internal/sweep/crash/crashstate"
)

// Crashes does what explore.Crashes describes, until ctx ends. It fails t for the failures of verify, and returns any other error.
func Crashes(ctx context.Context, t testing.TB, store Store) error {
	t.Helper()
	return run(ctx, t, store, (*sweep).crashes)
}

// A budget says how much a sweep adds to the n states that ext4 can leave. A recording costs about five states.
type budget struct{ tears, names, recordings, recoveries int }

func budgetFor(n int) budget {
	return budget{tears: max(12, n/3), names: max(3, n/16), recordings: max(5, n/16), recoveries: max(32, n)}
}

func (s *sweep) crashes(ctx context.Context) error {
	states, err := s.filled.States(ctx, s.seed)
	if err != nil {
		return err
	}
	s.points = s.filled.Points()
	probes, most := s.novel(s.filled.probes(states)), budgetFor(len(states))
	doubtful, _ := diverse(richestFirst(s.novel(s.filled.probes(s.filled.Doubtful(s.seed)))), (*probe).kind)
	of := func(m crashstate.Model) []*probe {
		return slices.DeleteFunc(slices.Clone(doubtful), func(p *probe) bool { return p.state.Model != m })
	}
	probes = slices.Concat(probes, atMost(s, most.tears, of(crashstate.Subsector), "subsector states"), atMost(s, most.names, of(crashstate.POSIX), "posix states"))
	for _, p := range probes {
		p.inspected = s.hasDataToRecover(p)
	}
	s.plan(probes)
	if err := s.check(ctx, probes[0]); err != nil {
		return err
	}
	if err := s.checkAll(ctx, probes[1:]); err != nil {
		return err
	}
	if probes[0].passed {
		err = s.crashRecoveries(ctx, probes, most)
	}
	s.noteModels(func(crashstate.Model) bool { return true })
	return err
}

// crashRecoveries crashes verify itself, once for each sequence of operations that it makes on the probes.
func (s *sweep) crashRecoveries(ctx context.Context, probes []*probe, most budget) error {
	takes, err := s.recoveries(ctx, probes, most.recordings)
	if err != nil {
		return err
	}
	var second []*probe
	for _, t := range takes {
		states, err := t.States(ctx, s.seed)
		if err != nil {
			return err
		}
		states = slices.DeleteFunc(states[1:], func(state crashstate.State) bool { return state.Model == crashstate.Unrelated })
		second = append(second, s.novel(t.probes(states))...)
	}
	// Recoveries share most of their operations, and a repair is what only some have.
	second, _ = diverse(richestFirst(second), (*probe).kind)
	second, _ = diverse(second, func(p *probe) string { return p.kind().crash })
	second = atMost(s, most.recoveries, second, "recovery states")
	s.plan(second)
	return s.checkAll(ctx, second)
}
