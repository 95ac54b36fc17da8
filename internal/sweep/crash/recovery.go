package crash

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/cluster/disk/fileop"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/excuse"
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
// is missing evidence.
func (s *sweep) recoveries(ctx context.Context, probes []*probe, n int) ([]*take, error) {
	takes, err := s.recordRecoveries(ctx, probes, n)
	if err != nil {
		return nil, err
	}
	takes, err = s.verifyAgain(ctx, takes)
	s.recovered += len(takes)
	return takes, err
}

// requireRecovery notes that verify has failed in the recovery from a probe that it has passed. when says what was different.
func (s *sweep) requireRecovery(p *probe, when string, r verifier.Result) {
	gist := excerpt.FirstLine(r.Symptom)
	switch {
	case fullDisk(r.Symptom) != "":
		s.evidenceItems = append(s.evidenceItems, evidence.Recovery.Unmet("", evidence.Machine, "no crash was injected into a recovery"+fullDisk(r.Symptom)))
	case s.excuseFor(p) == excuse.SubsectorTear: // no disk may be able to leave that state
		s.requireSubsector(p, when+": "+gist)
	default:
		s.evidenceItems = append(s.evidenceItems, evidence.Recovery.Unmet("", evidence.Always, fmt.Sprintf("no crash was injected into a recovery: %s fails %s (%s)", s.name(), when, gist)))
	}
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
// changed in different ways.
func (s *sweep) recordRecoveries(ctx context.Context, probes []*probe, n int) ([]*take, error) {
	probes = slices.DeleteFunc(slices.Clone(probes), func(p *probe) bool { return !p.passed || !p.inspected })
	probes, kinds := diverse(richestFirst(probes), (*probe).kind)
	first, _ := diverse(probes[:kinds], func(p *probe) string { return p.changes })
	probes = richestFirst(atMost(s, min(n, kinds), append(first, probes[kinds:]...), "recordings of a recovery"))

	all, timeout := make([]attempt, len(probes)), max(recordTimeout, s.waitTimeout())
	record := func(ctx context.Context, i int) error {
		a := &all[i]
		a.take, a.Result, a.err = s.recoverWith(ctx, probes[i], fileop.Failure{}, timeout)
		return nil
	}
	if err := inParallel(ctx, len(probes), record); err != nil {
		return nil, err
	}
	var takes []*take
	retries := true // one that fails settles the verdict, and each may take a whole timeout
	for i := range all {
		a, starved := &all[i], false
		if a.mayBeLoad() {
			if !retries {
				continue
			}
			starved = s.starves(timeout, func() { record(ctx, i) })
			retries = !a.mayBeLoad()
		}
		switch {
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case starved && a.mayBeLoad():
			s.requireLoad("a recovery could not be recorded")
		case a.Symptom != "":
			s.requireRecovery(probes[i], "on a state that it has passed before", a.Result)
		case a.err != nil:
			s.evidenceItems = append(s.evidenceItems, evidence.Recovery.Unmet("", a.cause(), fmt.Sprintf("no crash was injected into a recovery: %s cannot be recorded (%v)", s.name(), a.err)))
		case a.take.Active:
			takes = append(takes, a.take)
		}
	}
	takes, sequences := diverse(takes, (*take).kindOfRecovery)
	return takes[:sequences], nil
}

// An attempt is the outcome of one try to record a call.
type attempt struct {
	take *take
	verifier.Result
	err error
}

// mayBeLoad reports whether the attempt has failed in a way that a busy machine can cause.
func (a *attempt) mayBeLoad() bool { return a.Hung || a.Symptom == "" && a.err != nil }

// cause says who is to blame for the attempt's error.
func (a *attempt) cause() evidence.Cause {
	if errors.As(a.err, new(badRecord)) {
		return evidence.Always
	}
	return evidence.Machine // the process or its disk has not started
}

// verifyAgain runs verify on what it has left, and returns the takes on which it passes. If it consumes data, a crash in the
// middle of it would look like a loss.
func (s *sweep) verifyAgain(ctx context.Context, takes []*take) (passed []*take, err error) {
	results := make([]verifier.Result, len(takes))
	err = inParallel(ctx, len(takes), func(ctx context.Context, i int) (err error) {
		results[i], err = s.try(ctx, &probe{take: takes[i], state: takes[i].Final()})
		return err
	})
	if err != nil {
		return nil, err
	}
	for i, t := range takes {
		if results[i].Symptom == "" {
			passed = append(passed, t)
		} else {
			s.requireRecovery(t.after, fmt.Sprint("when it runs twice on a state from the crash model ", t.after.state.Model), results[i])
		}
	}
	return passed, nil
}
