package exchange

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
)

// recordings is how many recorded runs the script is built from.
const recordings = 5

// A rehearsal performs a run without a fault. It returns an error if that fails.
type rehearsal func(*run) error

// rehearse performs some runs to warm the nodes up, and then those to record, which it returns. It also returns how long a run
// and its check may be expected to take.
func (s *sweep) rehearse(ctx context.Context, warmUps, toRecord []rehearsal) (recorded []*run, usual time.Duration, err error) {
	s.limits = limits{waitTimeout: firstTimeout}
	var checks []time.Duration
	perform := func(f rehearsal) (r *run, err error) {
		err = s.despiteLoad(func() error {
			r = s.newRun()
			return f(r)
		})
		checks = append(checks, r.checkTook)
		return r, err
	}
	var warm []*tap.Recording
	warmUp := func() error {
		for _, f := range warmUps {
			r, err := perform(f)
			if err != nil {
				return err
			}
			warm = append(warm, r.recording)
		}
		return nil
	}
	if err := s.warmUp(ctx, warmUp); err != nil {
		return nil, 0, s.withCause(err)
	}
	perNode := 1
	if !s.knowsSenders() {
		perNode = len(s.Requests)
	}
	if err := tap.CheckLength(warm[len(warm)-2], warm[len(warm)-1], perNode); err != nil {
		return nil, 0, err
	}

	// A slow check may have waited for background work, which belongs in the recordings. Skip the first check, which ran on
	// cold nodes.
	checks = checks[len(checks)-len(warmUps):]
	s.limits.linger = min(minLinger+2*slices.Max(checks[1:]), maxLinger)
	recordAll := func() (runs []*run, _ error) {
		for discarded := 0; len(runs) < len(toRecord); {
			r, err := perform(toRecord[len(runs)])
			if err != nil {
				return nil, err
			}
			if r.checkTook > 2*slices.Min(checks)+minLinger/2 && discarded < recordings {
				s.limits.linger = min(s.limits.linger+2*r.checkTook, maxLinger)
				discarded++
				continue
			}
			runs = append(runs, r)
		}
		return runs, nil
	}
	if recorded, err = s.recordWithLateWork(ctx, recordAll); err != nil {
		return nil, 0, err
	}
	s.examine(recorded)
	for _, r := range recorded {
		usual = max(usual, r.took())
	}
	return recorded, usual + slices.Max(checks[1:]), nil
}

// examine notes the signs that the recorded runs have changed nothing.
func (s *sweep) examine(runs []*run) {
	recorded := recordingsOf(runs)
	s.missesRows = tap.MissesRows(recorded)
	s.repeatsItself = s.Before == nil && tap.RepeatsItself(recorded) // Before may renew the data under a fixed key
	s.uncommitted = slices.DeleteFunc(s.tap.NeverCommitted(), func(w tap.Write) bool {
		// The call of a function may only take a lock for the work on another server.
		return w.Tables == "" && tap.WritesBeside(w.Group, recorded)
	})
}

func recordingsOf(runs []*run) (all []*tap.Recording) {
	for _, r := range runs {
		all = append(all, r.recording)
	}
	return all
}

// warmUp calls runs, and finds out what the members share. If they do, the subject has changed, and is warmed up again.
func (s *sweep) warmUp(ctx context.Context, runs func() error) (err error) {
	if err := runs(); err != nil {
		return err
	}
	if s.sharing, err = s.FindSharing(ctx, runs); err != nil || s.sharing.Servers == nil {
		return err
	}
	return runs()
}

// withCause adds what may explain the error of a run without a fault.
func (s *sweep) withCause(err error) error {
	if unseen, _ := s.Unseen(); unseen.Cause != "" {
		err = fmt.Errorf("%w\nnote:   %s", err, unseen.Cause)
	}
	if open := s.tap.Uncommitted(); open != nil {
		err = fmt.Errorf("%w\nnote:   a write to %v is in a transaction that is still open, so no other connection sees it: %s", err, open[0], evidence.Commit.Remedy)
	}
	return err
}

// record warms the nodes up, and makes the script.
func (s *sweep) record(ctx context.Context) error {
	s.opens.plain = func(r *run) error { return r.once(ctx, s.first()) }
	count := 0
	on := func(member func() int) rehearsal { // the members may change during the warm-up
		return func(r *run) error {
			count++
			if err := r.once(ctx, member()); err != nil || r.failure == nil {
				return err
			}
			return r.unprovoked(fmt.Sprint("the scenario fails without any fault, in run ", count))
		}
	}
	first := on(s.first)
	runs, usual, err := s.rehearse(ctx, []rehearsal{on(s.second), first, first}, slices.Repeat([]rehearsal{first}, recordings))
	if err != nil {
		return err
	}
	recorded := recordingsOf(runs)
	if s.script, err = tap.NewScript(recorded); err != nil {
		return err
	}
	s.latest = recorded[0]
	s.limits = limitsFor(usual, s.Lease, s.script.Linger)
	if err := s.findUnseen(); err != nil {
		return err
	}
	if !s.script.Dials() {
		return fmt.Errorf("%s dials nothing that dist can see for this request, so there is nothing to break: wait in request for any background work; %s",
			s.nameOf(s.first()), s.howToSee())
	}
	return nil
}
