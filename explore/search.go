package explore

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/distkit/dist/internal/excuse"
	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/sys/nodefiles"
)

// A searcher decides which trials to run. It knows a test only as a function from a spec to an
// outcome, so a simulated system can stand in for real processes. Its methods are for one goroutine.
type searcher struct {
	run        func(context.Context, spec) outcome
	parallel   int                  // how many trials run at once
	most       int                  // up to which parallel adapts; 0: it only falls, when trials are starved
	preempts   bool                 // new trials may preempt goroutines
	overloaded func() bool          // reports whether the trials are starving each other now; may be nil
	progress   func(stalled string) // called every progressEvery; if no trial has ended meanwhile, with what they do; may be nil
	running    func(seeds []uint64) // is told of each change of the trials that run; may be nil

	started int           // trials, for their names
	served  bool          // some trial has had a write acknowledged, or has passed
	starved bool          // some trial has timed out on an overloaded machine
	ended   bool          // some trial has, since progress was last called
	shown   time.Time     // when progress was last called
	latest  time.Duration // what the trial took that done was last called for
	usual   time.Duration // a moving average of what trials take
}

// A flight is a trial that is running.
type flight struct {
	spec
	began    time.Time
	parallel int  // of the searcher at that time
	adapted  bool // the searcher has been to it
	spared   bool // no other trial starts until it has ended
}

// each runs the trials that next returns, as many at once as the searcher allows, or each alone, and passes their outcomes to done.
// next is asked again after each outcome. each returns when no trial is running and next has no more,
// when ctx ends, or when done returns false, which cancels the other trials. The result has the trials
// that were cut off while their outcome was still wanted.
func (s *searcher) each(ctx context.Context, alone bool, next func() (spec, bool), done func(spec, outcome) bool) (cutOff []outcome) {
	type result struct {
		*flight
		outcome
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results, flights := make(chan result), make(map[*flight]bool)
	serving := make(chan struct{}, 1)
	for wanted := true; ; {
		for len(flights) < s.parallel && (!alone || len(flights) == 0) && ctx.Err() == nil && !s.spares(flights) {
			sp, ok := next()
			if !ok {
				break
			}
			s.started++
			sp.name, sp.tracker = fmt.Sprint("trial-", s.started), &tracker{serving: serving}
			f := &flight{spec: sp, began: time.Now(), parallel: s.parallel}
			flights[f] = true
			s.announce(flights)
			go func() { results <- result{f, s.run(ctx, sp)} }()
		}
		if len(flights) == 0 {
			return cutOff
		}
		if s.shown.IsZero() {
			s.shown = time.Now()
		}
		select {
		case <-time.After(time.Until(s.shown.Add(progressEvery))):
			if s.progress != nil && s.ended {
				s.progress("")
			} else if s.progress != nil {
				s.progress("; running: " + activities(flights))
			}
			s.shown, s.ended = time.Now(), false
		case <-serving:
			for f := range flights {
				if phase(f.tracker.phase.Load()) >= injecting {
					s.adapt(f)
				}
			}
		case r := <-results:
			delete(flights, r.flight)
			s.announce(flights)
			if s.learn(r.flight, r.outcome); wanted {
				s.latest = time.Since(r.began)
			}
			switch {
			case !wanted:
				discard(r.outcome)
			case r.verdict == canceled: // if not by ctx then by -timeout, and so would the next be
				cutOff = append(cutOff, r.outcome)
				cancel()
			case !done(r.spec, r.outcome):
				wanted = false
				cancel()
			}
		}
	}
}

func (s *searcher) announce(flights map[*flight]bool) {
	if s.running != nil {
		var seeds []uint64
		for f := range flights {
			seeds = append(seeds, f.plan.Seed)
		}
		s.running(seeds)
	}
}

// learn adapts the search to a trial that has ended.
func (s *searcher) learn(f *flight, o outcome) {
	s.served = s.served || o.served || o.verdict == passed
	s.ended, s.starved = true, s.starved || o.excuse == excuse.Starved
	if o.excuse == excuse.Starved && f.parallel <= s.parallel {
		s.parallel = max(s.parallel/2, 1)
	}
	if o.verdict == passed {
		s.adapt(f)
		if s.usual == 0 {
			s.usual = o.took
		}
		s.usual += (o.took - s.usual) / 8
	}
}

// spares reports whether new trials have to wait for one that takes unusually long on an overloaded
// machine. If that is deadlocked, their load would excuse it.
func (s *searcher) spares(flights map[*flight]bool) bool {
	const patience = 10 * time.Second
	return slices.ContainsFunc(slices.Collect(maps.Keys(flights)), func(f *flight) bool {
		f.spared = f.spared || time.Since(f.began) > max(3*s.usual, patience) && s.overloaded != nil && s.overloaded()
		return f.spared
	})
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
	end        *outcome // the failed or unusable trial that ended the series, or nil
	first      *outcome // if end is a timeout that repeated alone: the trial that it repeated
	unresolved *outcome // a timeout whose rerun was cut off, or nil
	served     bool     // see searcher
	hurried    bool     // it has started no more trials, because -timeout was near
}

// giveUpAfter is the number of trials after which a search ends if none had a verdict.
const giveUpAfter = 100

// find runs new trials until one fails or is unusable. It starts at least one, and none after until,
// which is put off by the time that the first has taken to build its programs.
// The first has the given seed, and the others draw theirs from it.
func (s *searcher) find(ctx context.Context, t *tally, seed uint64, until time.Time) {
	seeds, drawn := rand.New(rand.NewPCG(seed, 0)), 0
	for t.end == nil && t.unresolved == nil {
		suspects := s.untilSuspect(ctx, t, func() (spec, bool) {
			if drawn > 0 && !time.Now().Before(until.Add(t.earliest.setup)) || t.trials() >= giveUpAfter && t.verdicts[passed]+t.verdicts[known] == 0 {
				return spec{}, false
			}
			// A trial that is cut off has no verdict, and one that has lost data is the likeliest to be.
			if d, ok := ctx.Deadline(); ok && drawn > 0 && time.Until(d) < t.longest()+time.Second {
				t.hurried = true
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
			s.starved, s.parallel = true, max(s.parallel/2, 1) // the machine is overloaded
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

// untilSuspect runs trials until one ends the series, or times out under an unknown load. After such a
// timeout it lets the running trials finish, and returns all that have timed out.
func (s *searcher) untilSuspect(ctx context.Context, t *tally, next func() (spec, bool)) (suspects []outcome) {
	cutOff := s.each(ctx, false, func() (spec, bool) {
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
	for _, o := range cutOff {
		t.addCutOff(o)
	}
	t.served = s.served
	return suspects
}

// repeatAlone replays the plans of trials that timed out, in turn and one at a time, until one fails.
// Each has a try, and all together have at least so many.
func (s *searcher) repeatAlone(ctx context.Context, t *tally, suspects []outcome, tries int) {
	started, ended, repeated := 0, 0, -1
	s.each(ctx, true, func() (spec, bool) {
		if t.end != nil || started == max(tries, len(suspects)) {
			return spec{}, false
		}
		started++
		return spec{plan: suspects[(started-1)%len(suspects)].plan, replay: true}, true
	}, func(_ spec, o outcome) bool {
		if ended++; o.timedOut {
			repeated = (started - 1) % len(suspects)
		}
		return t.count(o)
	})
	t.served = s.served
	for i, o := range suspects {
		switch {
		case i == repeated:
			t.first = &o
		case i < ended || t.end != nil:
			o.verdict, o.excuse = unknown, excuse.Unrepeated
		case t.unresolved == nil:
			t.unresolved = &o
		}
		t.add(o)
	}
}

// count adds an outcome, and reports whether the series goes on.
func (t *tally) count(o outcome) bool {
	if t.add(o); o.verdict == failed || o.verdict == unusable {
		t.end = &o
	}
	return t.end == nil
}

// progressEvery is how often a search says how far it is.
const progressEvery = 5 * time.Second
