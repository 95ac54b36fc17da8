package exchange

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/sweep/exchange/tap"
	"github.com/distkit/dist/internal/sys/sleep"
)

// This file brings the work that outlives a run into that run.

// recordWithLateWork returns the result of record. If that has late work, it lengthens the linger, and calls record again. If the
// work still outlives its run, as one that never ends does, it returns the first result, whose runs are the quickest.
func (s *sweep) recordWithLateWork(ctx context.Context, record func() ([]*run, error)) ([]*run, error) {
	first, err := record()
	if err != nil {
		return nil, err
	}
	linger := s.limits.linger
	late, delay := s.lateWork(first)
	if late == nil {
		return first, nil
	}
	for round := 0; round < extraRounds && s.limits.linger < maxLinger; round++ {
		s.limits.linger = min(max(s.limits.linger, delay)*3/2, maxLinger)
		sleep.For(ctx, s.limits.linger) // for the work of the last run
		runs, err := record()
		if err != nil {
			return nil, err
		}
		if late, delay = s.lateWork(runs); late == nil {
			return runs, nil
		}
	}
	s.late, s.limits.linger = late, linger
	return first, nil
}

// lateWork returns an exchange that belongs to an earlier run than its own, if several runs have one; otherwise nil. delay is the
// longest time from the return of a request to the end of such an exchange.
func (s *sweep) lateWork(runs []*run) (_ *tap.Exchange, delay time.Duration) {
	var late []*tap.Exchange // one for each run that has any
	for i, r := range runs {
		var found *tap.Exchange
		for _, e := range r.recording.Exchanges {
			owner := slices.IndexFunc(runs[:i], func(earlier *run) bool { return strings.Contains(e.Text(), earlier.id) })
			if owner >= 0 && e.IsWork() && !e.SendsID() && !s.leavesOut(e) {
				found, delay = cmp.Or(found, e), max(delay, e.At.Add(e.Latency).Sub(runs[owner].recording.Returned))
			}
		}
		if found != nil {
			late = append(late, found)
		}
	}
	if len(late) < 2 {
		return nil, 0
	}
	return late[0], delay
}
