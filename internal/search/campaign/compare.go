package campaign

import (
	"context"
	"fmt"
	"time"

	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/inert"
)

// This file compares a simulated failure with real processes, so that the system is not blamed for a limit of the model.

const (
	// calmSchedules is how many calm trials without faults have to repeat a failure before the model is suspected.
	calmSchedules = 3
	// calmTime bounds them. Meanwhile no plan is saved, and a trial that hangs can take minutes.
	calmTime = time.Minute

	// realTries is how often real processes try a failure, unless they repeat it earlier.
	realTries = 3

	// realTime is the longest virtual time that real processes sit out. No try starts later than that, either.
	realTime = time.Minute
	// realSlack is what a real try gets beyond twice the virtual time of the failure. If it gets past that, a long sleep may follow.
	realSlack = 20 * time.Second
)

// A Comparison is what real processes have made of a simulated failure.
type Comparison struct {
	Passes, Failures, Others int    // the tries that have passed, failed alike, and failed in another way
	Blocker                  string // why a try had no verdict, or none was made
	Begun                    bool
}

// Tries returns the number of tries that had a verdict.
func (c Comparison) Tries() int { return c.Passes + c.Failures + c.Others }

// AllPassed reports whether real processes have contradicted the simulation.
func (c Comparison) AllPassed() bool { return c.Passes > 0 && c.Passes == c.Tries() }

// repeats reports whether a trial has failed, or could not run, for the same reason as another.
func repeats(o, failure search.Outcome) bool {
	return (o.Verdict == judge.Failed || o.Verdict == judge.Unusable) && o.Resembles(failure.Judgment)
}

// suspectModel tries a new simulated failure on real processes if every trial has it, as a limit of the model would cause. It
// sets f.Suspect if the model may be to blame. If every trial has the failure, it also returns a calm run without steps.
func (c *Campaign) suspectModel(ctx context.Context, f *Failure) (calm search.Outcome, always bool) {
	if !f.Trial.IsSimulated() {
		return calm, false
	}
	briefly, cancel := context.WithTimeout(ctx, calmTime)
	defer cancel()
	calm, always = c.stageOf(f).WithoutFaults(briefly, f.Trial, calmSchedules, func(o search.Outcome) bool { return repeats(o, f.Trial) })
	if always {
		c.test.Observe(NeedsNoFault{f})
		f.OnReal = c.tryOnReal(ctx, f, calm.Plan, calm)
		unconfirmed := f.OnReal.Tries() == 0 && calm.Simulation.Denials(inert.Line) != nil && calm.Simulation.Stuck == nil
		f.Suspect = f.OnReal.AllPassed() || unconfirmed
	}
	return calm, always
}

// confirm tries the shrunk plan of a simulated failure on real processes, unless they have had their turn.
func (c *Campaign) confirm(ctx context.Context, f *Failure) {
	if f.Trial.IsSimulated() && f.OnReal == nil && ctx.Err() == nil {
		f.OnReal = c.tryOnReal(ctx, f, f.Plan, f.Trial)
	}
}

// tryOnReal runs a plan on real processes, for a bounded time. simulated is a run of that plan that has had the failure.
func (c *Campaign) tryOnReal(ctx context.Context, f *Failure, plan faultplan.Plan, simulated search.Outcome) *Comparison {
	length := simulated.Simulation.Length
	if c.backend.NoComparison != "" {
		return &Comparison{Blocker: c.backend.NoComparison}
	}
	if simulated.Simulation.Stuck != nil { // which is then its failure
		return &Comparison{Blocker: "only a simulation looks for stuck goroutines"}
	}
	if length > realTime {
		return &Comparison{Blocker: fmt.Sprintf("the trial takes %v of virtual time", length.Round(time.Second))}
	}
	c.test.Observe(Comparing{})
	limit := 2*length + realSlack
	ctx, cancel := context.WithTimeout(ctx, realTime+limit) // a trial's own limit grows on a busy machine, and excludes builds
	defer cancel()

	result := &Comparison{Blocker: "there was no time", Begun: true}
	began, tries := time.Now(), realTries
	search.Stage{Searcher: c.real, Known: f.known}.Each(ctx, false, func() (trial.Spec, bool) {
		tries--
		return trial.Spec{Plan: plan, Replay: true, Discard: true, Limit: limit}, tries >= 0 && time.Since(began) < realTime
	}, func(_ trial.Spec, o search.Outcome) bool {
		switch {
		case o.Verdict == judge.Passed:
			result.Passes++
		case repeats(o, simulated):
			result.Failures++
			return false // which shows that the model is not to blame
		case o.Took >= limit:
			result.Blocker = fmt.Sprintf("a try was cut off after %v", o.Took.Round(time.Second))
			return false
		case o.Verdict == judge.Failed:
			result.Others++
		default:
			result.Blocker = excerpt.FirstLine(o.Failure.Text + o.Skipped)
			return o.Verdict == judge.Unknown
		}
		return true
	})
	return result
}
