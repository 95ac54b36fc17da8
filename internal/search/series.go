package search

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
)

// A Goal says how long a series of trials continues if no trial fails, and what the series has to show in order to pass.
type Goal struct {
	// Tries is the number of trials of a saved plan; 0 for a search.
	Tries int
	// For is how long a search starts new trials, not counting the setup of the first trial, which builds the programs. At least
	// one trial always runs.
	For time.Duration
	// Least is the number of trials that a search runs in any case.
	Least int
	// Missing returns those of some items that keep the test from passing. The series adds trials for them. It is nil for a shard.
	Missing func(evidence.List) evidence.List
	// Plan is the name of a saved plan, and Needed are its steps if shrinking has shown that its failure needs each.
	Plan   string
	Needed []faultplan.Step
	// Expected says that the first known failure ends the series.
	Expected bool
	// Own is the failure of a saved plan that is not marked as known. Another plan's "known" mark does not excuse it.
	Own finding.Identity
}

// ErrInterrupted is the cause of a context that Ctrl-C has ended.
var ErrInterrupted = errors.New("interrupted")

const (
	// giveUpAfter is the number of trials after which a search ends if none had a verdict.
	giveUpAfter = 100
	// aloneTries is how many times a search reruns trials that timed out. No other trial runs meanwhile.
	aloneTries = 2
	// maxNewChoices is the maximum number of combinations of new choices for which a replay adds tries.
	maxNewChoices = 16
)

// A series is one call of Run.
type series struct {
	stage     Stage
	strategy  Strategy
	tally     *Tally
	began     time.Time
	started   int
	neighbors int // the number of a saved plan's neighbors that have been tried
}

// Run runs the trials of a strategy, and adds them to a tally, until a trial fails or is unusable, the tally's goal is reached,
// or ctx ends. After a failure, another call continues the series for the remaining time.
func (s Stage) Run(ctx context.Context, strategy Strategy, t *Tally) {
	r := series{stage: s, strategy: strategy, tally: t, began: time.Now().Add(-t.Elapsed), started: t.Trials()}
	t.End, t.First = nil, nil
	for t.End == nil && t.unresolved == nil {
		suspects := r.untilSuspect(ctx)
		if len(suspects) == 0 {
			break
		}
		r.repeatAlone(ctx, suspects)
		if half := max(s.Parallel/2, 1); t.End == nil && len(suspects) > half { // the machine is overloaded
			s.starved, s.Parallel = true, half
		}
	}
	r.blameRefusal(ctx)
	t.Elapsed = time.Since(r.began)
	t.served, t.interrupted = s.served, context.Cause(ctx) == ErrInterrupted
}

// isAtGoal reports whether the trials that the goal asks for have been started.
func (r *series) isAtGoal() bool {
	t := r.tally
	if t.goal.Tries > 0 {
		return r.started >= t.goal.Tries
	}
	return r.started >= max(t.goal.Least, 1) && time.Since(r.began) >= t.goal.For+t.Earliest.Setup
}

// wantsMore reports whether to start another trial. Beyond the goal, trials run one at a time, since each may bring the evidence.
func (r *series) wantsMore(ctx context.Context, isAtGoal bool) bool {
	t := r.tally
	switch {
	case r.started < max(t.goal.Least, t.goal.Tries, 1):
		return true
	case isAtGoal && (r.started > t.Trials() || !t.lacksEvidence()):
		return false
	case t.Trials() >= giveUpAfter && t.With(judge.Passed)+t.With(judge.Known) == 0:
		return false
	}
	// A trial that is cut off has no verdict, and a trial that has lost data is the likeliest to be cut off.
	deadline, ok := ctx.Deadline()
	t.Hurried = ok && time.Until(deadline) < t.longest()+time.Second
	return !t.Hurried
}

// untilSuspect runs trials until one ends the series, or times out under an unknown load. After such a timeout it lets the
// running trials finish, and returns all trials that have timed out.
func (r *series) untilSuspect(ctx context.Context) (suspects []Outcome) {
	cutOff := r.stage.Each(ctx, false, func() (trial.Spec, bool) {
		isAtGoal := r.isAtGoal()
		if len(suspects) > 0 || !r.wantsMore(ctx, isAtGoal) {
			return trial.Spec{}, false
		}
		spec, ok := r.strategy.Next()
		if ok {
			r.started++
		}
		if ok && isAtGoal {
			spec.Wanted = r.tally.seek()
			spec.Brief = spec.Brief && !r.tally.seeksSlowCheck()
		}
		return spec, ok
	}, func(spec trial.Spec, o Outcome) bool {
		r.strategy.Observe(spec, o)
		r.allowForChoices(spec, o)
		if o.Verdict == judge.Known && o.Has(r.tally.goal.Own) {
			o.Judgment = judge.Trial(o.Result, nil)
		}
		if o.TimedOut {
			suspects = append(suspects, o)
			return true
		}
		return r.tally.count(o)
	})
	for _, o := range cutOff {
		r.tally.addCutOff(o)
	}
	return suspects
}

// allowForChoices gives a saved plan enough tries for the calls of Choose that it lacks. Only one combination of
// their values may be the configuration in which it was found.
func (r *series) allowForChoices(spec trial.Spec, o Outcome) {
	if spec.Change != "" {
		r.neighbors++
	}
	if goal := &r.tally.goal; goal.Tries > 0 && o.NewChoices > 1 {
		goal.Tries = max(goal.Tries, min(o.NewChoices, maxNewChoices)+r.neighbors)
		r.tally.Untried = max(r.tally.Untried, o.NewChoices+r.neighbors-goal.Tries)
	}
}

// repeatAlone replays the plans of trials that timed out, in turn and one at a time, until one fails. Each plan gets at least one
// try.
func (r *series) repeatAlone(ctx context.Context, suspects []Outcome) {
	t := r.tally
	tries := max(cmp.Or(t.goal.Tries, aloneTries), len(suspects))
	ended, repeated := 0, -1
	r.stage.Each(ctx, true, func() (trial.Spec, bool) {
		if t.End != nil || ended == tries {
			return trial.Spec{}, false
		}
		r.started++
		return trial.Spec{Plan: suspects[ended%len(suspects)].Plan, Replay: true}, true
	}, func(_ trial.Spec, o Outcome) bool {
		if o.TimedOut {
			repeated = ended % len(suspects)
		}
		ended++
		return t.count(o)
	})
	for i, o := range suspects {
		switch {
		case i == repeated:
			t.First = &o
		case i < ended || t.End != nil:
			o.Verdict, o.Excuse = judge.Unknown, excuse.Unrepeated
		case t.unresolved == nil:
			t.unresolved = &o
		}
		t.add(o)
	}
}
