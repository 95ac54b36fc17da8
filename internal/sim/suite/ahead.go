package suite

import (
	"context"
	"reflect"
	"time"
)

// This file runs the seeds of one search on several cores. The search takes their results in their order, and drops a trial that has
// run ahead in vain. So it sees the same trials with any number of cores.

// slowTrial is the time after which a search looks for idle cores again. A first trial that takes longer no longer holds up the next.
const slowTrial = 100 * time.Millisecond

// A pending trial has begun before the search has taken those before it.
type pending struct {
	trialConfig trialConfig
	after       cursor
	cancel      context.CancelFunc
	// isUnwatched says that it has begun before any trial had passed, so it is not stopped early if it hangs.
	isUnwatched bool
	began       time.Time

	ended   chan struct{}
	attempt *attempt
	err     error
}

// trySeeds takes seeds until the search is over, or wanted returns 0. That says how many more are likely to be needed, given how many
// have begun.
func (s *search) trySeeds(ctx context.Context, wanted func(running int) int) error {
	s.searching.Add(1)
	defer s.searching.Add(-1)
	var ahead []*pending
	defer func() { drop(ahead) }()
	ticker := time.NewTicker(slowTrial)
	defer ticker.Stop()
	for isSlow := false; !s.isOver && s.parked == nil && s.goesOn(ctx); {
		n := wanted(len(ahead))
		if n == 0 {
			return nil
		}
		for len(ahead) < min(n, s.window(isSlow)) {
			ahead = append(ahead, s.begin(ctx, ahead))
		}
		next := ahead[0]
		select {
		case <-ticker.C:
			isSlow = true
			if next.isUnwatched && s.waitTimeout() > 0 && time.Since(next.began) > slowProof+10*s.cpu/time.Duration(s.seeds) {
				drop(ahead)
				ahead = nil
			}
			continue
		case <-next.ended:
		}
		if ahead, s.cursor = ahead[1:], next.after; next.err != nil {
			return next.err
		}
		if err := s.take(ctx, next.attempt); err != nil {
			return err
		}
		if !s.stillWants(ahead) {
			drop(ahead)
			ahead = nil
		}
	}
	return nil
}

// window returns how many trials of the search may have begun, and not have been taken.
func (s *search) window(isSlow bool) int {
	searches := int(s.searching.Load())
	n := (s.Parallel + searches - 1) / searches
	if n > 1 { // so that a core need not wait for a slower trial before its own
		n *= 2
	}
	switch {
	case s.seeds == 0 && !isSlow: // only the first shows whether more are needed
		return 1
	case s.seeds < usualSeeds: // the later seeds depend on these
		return min(n, usualSeeds-s.seeds)
	}
	return n
}

// begin starts the trial that follows some others.
func (s *search) begin(ctx context.Context, ahead []*pending) *pending {
	from := s.cursor
	if len(ahead) > 0 {
		from = ahead[len(ahead)-1].after
	}
	p := &pending{ended: make(chan struct{})}
	p.trialConfig, p.after = s.trialConfigAt(from)
	spec := s.specOf(p.trialConfig)
	spec.HangsAt = s.waitTimeout()
	p.isUnwatched, p.began = spec.HangsAt == 0, time.Now()
	if from.n == 0 && s.keepsFirstTrial() {
		spec.Keep, spec.Discard = true, false
	}
	ctx, p.cancel = context.WithCancel(ctx)
	go func() {
		defer close(p.ended)
		defer p.cancel()
		p.attempt, p.err = s.trySpec(ctx, p.trialConfig, spec)
	}()
	return p
}

// keepsFirstTrial reports whether the user wants the artifacts of a test that passes.
func (s *search) keepsFirstTrial() bool {
	return s.For == 0 && s.test.HasNodes && s.pkg.config.Artifacts.Keep == "always"
}

// stillWants reports whether the first of some trials is the one that the search would begin now.
func (s *search) stillWants(ahead []*pending) bool {
	if len(ahead) == 0 {
		return true
	}
	c, after := s.trialConfigAt(s.cursor)
	return after == ahead[0].after && reflect.DeepEqual(c, ahead[0].trialConfig)
}

// drop ends some trials.
func drop(ahead []*pending) {
	for _, p := range ahead {
		p.cancel()
	}
	for _, p := range ahead {
		<-p.ended
	}
}
