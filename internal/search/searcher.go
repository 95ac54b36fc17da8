package search

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
)

// A Searcher runs the trials of one test, and learns how many of them the machine can run at once. Use it through a [Stage], from
// one goroutine.
type Searcher struct {
	Runner   trial.Runner
	Parallel int // how many trials run at once
	Most     int // the upper bound for adapting Parallel; 0: Parallel only falls, when trials are starved

	Overloaded func() bool // reports whether the trials are starving each other now; may be nil

	started int           // the number of trials started
	served  bool          // some trial has had a write acknowledged, or has passed
	starved bool          // some trial has timed out on an overloaded machine
	ended   bool          // some trial has ended since Progress was last due
	shown   time.Time     // when Progress was last due
	usual   time.Duration // a moving average of the duration of trials
}

// A Stage is one use of a Searcher, such as a replay or the shrinking of a failure. It is a value, so no stage can change another.
type Stage struct {
	*Searcher
	Known finding.Set // see trial.Spec

	// These may be nil.
	Progress func(stalled []trial.Phase) // called every five seconds; if no trial has ended meanwhile, stalled has the phase of each trial
	Running  func(seeds []uint64)        // called whenever the set of running trials changes
}

// progressEvery is how often a search reports its progress.
const progressEvery = 5 * time.Second

// Started returns the number of trials so far.
func (s *Searcher) Started() int { return s.started }

// Starved reports whether timeouts have made the Searcher run fewer trials at once.
func (s *Searcher) Starved() bool { return s.starved }

// A flight is a trial that is running.
type flight struct {
	spec     trial.Spec
	result   trial.Result // once it has ended
	phase    atomic.Int32 // a trial.Phase
	began    time.Time
	parallel int  // Searcher.Parallel when the trial began
	adapted  bool // Searcher.adapt has already counted this trial
	spared   bool // no other trial starts until this one has ended
}

// Each runs the trials that next returns, as many at once as the Searcher allows, or one at a time if alone is set, and passes
// their outcomes to done. next is called again after each outcome. Each returns when no trial is running and next has no more,
// when ctx ends, or when done returns false, which cancels the other trials. The result has the trials that were cut off while
// their outcome was still needed.
func (s Stage) Each(ctx context.Context, alone bool, next func() (trial.Spec, bool), done func(trial.Spec, Outcome) bool) (cutOff []Outcome) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var flights []*flight
	ended, serving := make(chan *flight), make(chan struct{}, 1)
	if s.shown.IsZero() {
		s.shown = time.Now()
	}
	hasFreeSlot := func() bool { return len(flights) < s.Parallel && (!alone || len(flights) == 0) }
	for wanted := true; ; {
		for hasFreeSlot() && ctx.Err() == nil && !s.spares(flights) {
			spec, ok := next()
			if !ok {
				break
			}
			s.started++
			spec.Name, spec.Known = fmt.Sprint("trial-", s.started), s.Known
			f := &flight{spec: spec, began: time.Now(), parallel: s.Parallel}
			flights = append(flights, f)
			s.announce(flights)
			go f.run(ctx, s.Runner, serving, ended)
		}
		if len(flights) == 0 {
			return cutOff
		}
		select {
		case <-time.After(time.Until(s.shown.Add(progressEvery))):
			s.showProgress(flights)
		case <-serving:
			for _, f := range flights {
				if trial.Phase(f.phase.Load()) >= trial.Injecting {
					s.adapt(f)
				}
			}
		case f := <-ended:
			flights = slices.DeleteFunc(flights, func(other *flight) bool { return other == f })
			s.announce(flights)
			o := Outcome{f.result, judge.Trial(f.result, f.spec.Known)}
			s.learn(f, o)
			switch {
			case !wanted:
				o.Discard()
			case o.Verdict == judge.Canceled: // by ctx or by -timeout, either of which would also cancel the next trial
				cutOff = append(cutOff, o)
				cancel()
			case !done(f.spec, o):
				wanted = false
				cancel()
			}
		}
	}
}

// run runs the trial. It signals serving, without blocking, when the trial's system starts serving.
func (f *flight) run(ctx context.Context, runner trial.Runner, serving chan<- struct{}, ended chan<- *flight) {
	f.result = runner(ctx, f.spec, func(p trial.Phase) {
		f.phase.Store(int32(p))
		if p == trial.Injecting {
			select {
			case serving <- struct{}{}:
			default:
			}
		}
	})
	ended <- f
}

func (s Stage) announce(flights []*flight) {
	if s.Running != nil {
		var seeds []uint64
		for _, f := range flights {
			seeds = append(seeds, f.spec.Plan.Seed)
		}
		s.Running(seeds)
	}
}

func (s Stage) showProgress(flights []*flight) {
	var stalled []trial.Phase
	if !s.ended {
		for _, f := range flights {
			stalled = append(stalled, trial.Phase(f.phase.Load()))
		}
	}
	if s.Progress != nil {
		s.Progress(stalled)
	}
	s.shown, s.ended = time.Now(), false
}
