package explore

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/sys/nodefiles"
)

// A searcher decides which trials to run. It knows a test only as a function from a spec to an
// outcome, so a simulated system can stand in for real processes. Its methods are for one goroutine.
type searcher struct {
	run      func(context.Context, spec) outcome
	parallel int    // how many trials run at once
	progress func() // called every progressEvery while trials run; may be nil

	started int           // trials, for their names
	shown   time.Time     // when progress was last called
	latest  time.Duration // what the trial took that done was last called for
}

// each runs the trials that next returns, up to parallel at once, and passes their outcomes to done.
// next is asked again after each outcome. each returns when no trial is running and next has no more,
// when ctx ends, or when done returns false, which cancels the other trials.
func (s *searcher) each(ctx context.Context, parallel int, next func() (spec, bool), done func(spec, outcome) bool) {
	type result struct {
		spec
		outcome
		took time.Duration
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan result)
	for running, wanted := 0, true; ; {
		for ; running < parallel && ctx.Err() == nil; running++ {
			sp, ok := next()
			if !ok {
				break
			}
			s.started++
			sp.name = fmt.Sprint("trial-", s.started)
			go func() {
				began := time.Now()
				o := s.run(ctx, sp)
				results <- result{sp, o, time.Since(began)}
			}()
		}
		if running == 0 {
			return
		}
		if s.shown.IsZero() {
			s.shown = time.Now()
		}
		select {
		case <-time.After(time.Until(s.shown.Add(progressEvery))):
			if s.shown = time.Now(); s.progress != nil {
				s.progress()
			}
		case r := <-results:
			running--
			if wanted {
				s.latest = r.took
			}
			switch {
			case !wanted:
				discard(r.outcome)
			case r.verdict == canceled: // if not by ctx then by -timeout, and so would the next be
				cancel()
			case !done(r.spec, r.outcome):
				wanted = false
				cancel()
			}
		}
	}
}

// discard removes the artifacts of a trial that no output will mention.
func discard(o outcome) {
	if o.artifacts != "" {
		nodefiles.RemoveAll(o.artifacts)
	}
}

// A tally is what came of a series of trials.
type tally struct {
	coverage
	end   *outcome // the failed or unusable trial that ended the series, or nil
	first *outcome // if end is a timeout that repeated alone: the trial that it repeated
}

// giveUpAfter is the number of trials after which a search ends if none had a verdict.
const giveUpAfter = 100

// find runs new trials until one fails or is unusable. It starts at least one, and none after until,
// which is put off by the time that the first has taken to build its programs.
// The first has the given seed, and the others draw theirs from it.
func (s *searcher) find(ctx context.Context, t *tally, seed uint64, until time.Time) {
	seeds, drawn := rand.New(rand.NewPCG(seed, 0)), 0
	for t.end == nil {
		suspects := s.untilSuspect(ctx, t, func() (spec, bool) {
			if drawn > 0 && !time.Now().Before(until.Add(t.earliest.setup)) || t.trials() >= giveUpAfter && t.verdicts[passed] == 0 {
				return spec{}, false
			}
			if drawn++; drawn > 1 {
				seed = newSeed(seeds.Uint64())
			}
			return spec{plan: faultplan.Plan{Seed: seed}}, true
		})
		if len(suspects) == 0 {
			return
		}
		const aloneTries = 2 // the search stands still meanwhile
		s.repeatAlone(ctx, t, suspects, aloneTries)
		if t.end == nil && len(suspects) > max(s.parallel/2, 1) {
			s.parallel = max(s.parallel/2, 1) // the machine is overloaded
		}
	}
}

// newSeed makes a valid seed of random bits, short enough for tools that read JSON numbers as floats.
func newSeed(bits uint64) uint64 { return bits>>16 + 1 }

// replay runs a plan until it fails, at most tries times.
func (s *searcher) replay(ctx context.Context, t *tally, plan faultplan.Plan, tries int) {
	left := tries
	suspects := s.untilSuspect(ctx, t, func() (spec, bool) {
		if left == 0 {
			return spec{}, false
		}
		left--
		return spec{plan: plan, replay: true}, true
	})
	if len(suspects) > 0 {
		s.repeatAlone(ctx, t, suspects, tries)
	}
}

// untilSuspect runs trials until one ends the series or times out. After a timeout it lets the running
// trials finish, and returns all that have timed out, which the load of the others may explain.
func (s *searcher) untilSuspect(ctx context.Context, t *tally, next func() (spec, bool)) (suspects []outcome) {
	s.each(ctx, s.parallel, func() (spec, bool) {
		if len(suspects) > 0 {
			return spec{}, false
		}
		return next()
	}, func(_ spec, o outcome) bool {
		if o.timedOut {
			suspects = append(suspects, o)
			return true
		}
		return t.count(o)
	})
	return suspects
}

// repeatAlone replays the plans of trials that timed out, in turn and one at a time, until one fails.
func (s *searcher) repeatAlone(ctx context.Context, t *tally, suspects []outcome, tries int) {
	tried, repeated := 0, -1
	s.each(ctx, 1, func() (spec, bool) {
		if t.end != nil || tried == tries {
			return spec{}, false
		}
		tried++
		return spec{plan: suspects[(tried-1)%len(suspects)].plan, replay: true}, true
	}, func(_ spec, o outcome) bool {
		if o.misfit { // the timeout came before the trial had drawn all of its plan
			return true
		}
		if o.timedOut {
			repeated = (tried - 1) % len(suspects)
		}
		return t.count(o)
	})
	for i, o := range suspects {
		if i == repeated {
			t.add(o)
			t.first = &o
		} else {
			t.addStrayTimeout(o)
		}
	}
}

// count adds an outcome, and reports whether the series goes on.
func (t *tally) count(o outcome) bool {
	if t.add(o); o.verdict == failed || o.verdict == unusable {
		t.end = &o
	}
	return t.end == nil
}
