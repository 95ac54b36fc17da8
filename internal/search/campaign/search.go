package campaign

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
)

// This file runs new trials.

// newTrials is the state of a search, which lasts from one call of Search to the next.
type newTrials struct {
	strategy search.Strategy
	tally    *search.Tally // nil before the search
	stuck    stuckSeeds
}

// Probe runs the first seed ahead of the search, to show what the test needs. The search cannot use the result: a trial has to know
// the marks, which are not loaded yet.
func (c *Campaign) Probe(ctx context.Context) trial.Result {
	spec, _ := search.NewRandom(c.test.Seed).Next()
	r := c.searcher.Runner(ctx, spec, func(trial.Phase) {})
	search.Outcome{Result: r}.Discard()
	return r
}

// Search runs new trials until one fails, ctx ends, or the campaign has searched for the given time and run at least so many
// trials, and one in any case. It then finds out what it can about the failure, and saves it.
//
// Both limits count the earlier calls too. So another call goes on past the failure, or with higher limits tries more seeds.
func (c *Campaign) Search(ctx context.Context, total time.Duration, least int) Result {
	tally := c.resume(search.Goal{For: total, Least: least, Missing: c.missing()})
	began := time.Now().Add(-tally.Elapsed)
	stage := search.Stage{
		Searcher: c.searcher,
		Known:    slices.Concat(c.marks.inSearch(), c.failures.reported),
		Running:  func(seeds []uint64) { c.test.Observe(Running{seeds}) },
		Progress: func(stalled []trial.Phase) {
			c.test.Observe(Progress{Tally: tally, Elapsed: time.Since(began), Stalled: stalled})
		},
	}
	stage.Run(ctx, c.trials.strategy, tally)

	r := c.searchResult(ctx)
	switch {
	case r.Verdict == judge.Failed:
		r.Failure = &Failure{
			Seed: tally.End.Plan.Seed, Trials: tally.Trials(), Elapsed: tally.Elapsed, First: cmp.Or(tally.First, tally.End).Artifacts,
			Trial: *tally.End, Plan: tally.End.Plan, known: stage.Known,
		}
		c.test.Observe(Found{r})
		c.investigate(ctx, r.Failure, c.explainNew)
	case r.Fails(): // as when a node cannot start
		r.Blame = &Failure{Trial: *cmp.Or(tally.End, &tally.Earliest), known: stage.Known}
		if tally.End != nil {
			calm, _ := c.suspectModel(ctx, r.Blame)
			calm.Discard()
		}
	}
	return c.conclude(r)
}

// resume begins the search, or gives it a new goal.
func (c *Campaign) resume(goal search.Goal) *search.Tally {
	n := &c.trials
	if n.tally != nil {
		n.tally.Extend(goal)
		return n.tally
	}
	n.tally, n.strategy = search.NewTally(goal), search.NewRandom(c.test.Seed)
	n.stuck.Strategy, n.strategy = n.strategy, &n.stuck
	return n.tally
}

func (c *Campaign) searchResult(ctx context.Context) Result {
	tally := c.trials.tally
	r := Result{
		Tally: tally, Seed: c.test.Seed, Simulated: c.backend.IsSimulated(), Earlier: c.Failures(),
		Stuck: c.trials.stuck.all,
	}
	r.Verdict, r.Reason = tally.Verdict()
	if r.Verdict == judge.Passed && r.Earlier == 0 {
		r.Account = c.account(tally.Due().With(c.marks.gaps()...))
	}
	for _, replay := range c.replays.results {
		if replay.Verdict == judge.Passed && replay.Account.Outcome == evidence.Pass {
			r.PlansPassed++
		}
	}
	switch {
	case tally.End != nil:
	case context.Cause(ctx) == search.ErrInterrupted:
		r.Stop = Interrupted
	case ctx.Err() == context.DeadlineExceeded, tally.Hurried:
		r.Stop = OutOfTime
	}
	if c.searcher.Starved() && c.searcher.Parallel < c.backend.Parallel {
		r.ReducedTo = c.searcher.Parallel
	}
	return r
}

// investigate finds out what a failure takes, by a step that depends on where it came from, and then counts it.
func (c *Campaign) investigate(ctx context.Context, f *Failure, explain func(context.Context, *Failure)) {
	first := f.Trial
	c.failures.all = append(c.failures.all, f)
	c.test.Observe(Changed{})
	explain(ctx, f)
	f.NeverPassed = !c.hasPassed.Load()
	c.compareWithMarks(f)
	c.findCause(ctx, f)
	if !f.Suspect {
		c.findInevitable(ctx, f)
	}
	c.failures.count(f, first)
}

// explainNew finds out whether the model may be to blame for the failure of a new trial, and otherwise what the failure needs.
func (c *Campaign) explainNew(ctx context.Context, f *Failure) {
	calm, _ := c.suspectModel(ctx, f)
	if f.Suspect {
		f.Trial, f.Plan = calm, calm.Plan // which is only in its artifacts
		return
	}
	calm.Discard()
	c.keep(ctx, f)
}
