package crash

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/cluster/disk/fileop"
	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/sweep/crash/verifier"
	"github.com/distkit/dist/internal/text/excerpt"
)

// This file records verify, so that a sweep can break a store while it recovers.

// hasDataToRecover reports whether a loss during the recovery from a probe would count.
func (s *sweep) hasDataToRecover(p *probe) bool {
	because := s.excuseFor(p)
	return !s.filled.HasNoData(p.state) && (because == nil || because == excuse.SubsectorTear)
}

// recoveries records verify on at most n of some verified probes, and returns the distinct takes that can be broken. Any other
// is a gap.
func (s *sweep) recoveries(ctx context.Context, probes []*probe, n int) ([]*take, error) {
	takes, obstacle, err := s.recordRecoveries(ctx, probes, n)
	if err != nil {
		return nil, err
	}
	takes, again, err := s.verifyAgain(ctx, takes)
	if err != nil {
		return nil, err
	}
	obstacle = cmp.Or(obstacle, again)
	s.owed = append(s.owed, owed.Recovery.Item("", obstacle == "", owed.Always, "a recovery was not crashed: "+obstacle))
	s.recovered += len(takes)
	return takes, nil
}

// recoverWith records verify on a probe.
func (s *sweep) recoverWith(ctx context.Context, p *probe, f fileop.Failure, timeout time.Duration) (*take, verifier.Result, error) {
	keys := s.newPath()
	file, r, err := s.record(ctx, p.tree(), setup{keys, f}, s.verifying(p.acked()), timeout)
	if err != nil {
		return nil, r, err
	}
	t, err := s.load(file, keys, p.take.Cache(p.state))
	if err == nil {
		t.after, t.took = p, r.Took
	}
	return t, r, err
}

// A kindOfRecovery is equal for takes with the same operations and the same effect. A store that always rewrites its log makes
// the same operations on a torn one, but only there do they matter.
type kindOfRecovery struct {
	sequence uint64
	changes  string
}

func (t *take) kindOfRecovery() kindOfRecovery { return kindOfRecovery{t.Sequence(), t.after.changes} }

// recordRecoveries returns one take for each kind of recovery. It records at most n probes, and first those that verify has
// changed in different ways. obstacle says why it could not record one, if so.
func (s *sweep) recordRecoveries(ctx context.Context, probes []*probe, n int) (takes []*take, obstacle string, err error) {
	probes = slices.DeleteFunc(slices.Clone(probes), func(p *probe) bool { return !p.passed || !p.inspected })
	probes, kinds := diverse(richestFirst(probes), (*probe).kind)
	first, _ := diverse(probes[:kinds], func(p *probe) string { return p.changes })
	probes = richestFirst(atMost(s, min(n, kinds), append(first, probes[kinds:]...), "recordings of a recovery"))

	takes, obstacles := make([]*take, len(probes)), make([]string, len(probes))
	err = inParallel(ctx, len(probes), func(ctx context.Context, i int) error {
		// To a verifier's watchdog, waiting for a simulated disk is sleep.
		t, r, err := s.recoverWith(ctx, probes[i], fileop.Failure{}, max(firstTimeout, s.patience()))
		switch {
		case r.Symptom != "":
			obstacles[i] = fmt.Sprintf("%s fails on a state that it has passed before (%s)", s.name(), excerpt.FirstLine(r.Symptom))
		case err != nil:
			obstacles[i] = fmt.Sprintf("%s cannot be recorded (%v)", s.name(), err)
		default:
			takes[i] = t
		}
		return nil
	})
	takes, sequences := diverse(slices.DeleteFunc(takes, func(t *take) bool { return t == nil || !t.Active }), (*take).kindOfRecovery)
	return takes[:sequences], cmp.Or(obstacles...), err
}

// verifyAgain runs verify on what it has left, and returns the takes on which it passes. If it consumes data, a crash in the
// middle of it would look like a loss.
func (s *sweep) verifyAgain(ctx context.Context, takes []*take) (passed []*take, obstacle string, err error) {
	obstacles := make([]string, len(takes))
	err = inParallel(ctx, len(takes), func(ctx context.Context, i int) error {
		t := takes[i]
		r, err := s.try(ctx, &probe{take: t, state: t.Final()})
		if r.Symptom != "" {
			obstacles[i] = fmt.Sprintf("%s fails when it runs twice on a state of model %v (%s)", s.name(), t.after.state.Model, excerpt.FirstLine(r.Symptom))
		}
		return err
	})
	for i, t := range takes {
		if obstacles[i] == "" {
			passed = append(passed, t)
		}
	}
	return passed, cmp.Or(obstacles...), err
}
