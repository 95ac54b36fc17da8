package explore

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/session/simulation"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/plural"
)

// This file compares a simulated failure with real processes, so that the system is not blamed for a limit of the model.

const (
	// calmSchedules is how many calm trials without faults have to repeat a failure before the model is suspected.
	calmSchedules = 3
	// calmTime bounds them. Meanwhile no plan is saved, and a trial that hangs can take minutes.
	calmTime = time.Minute

	// The tries on real processes: of such a failure, and of a shrunk plan.
	suspectTries = 3
	planTries    = 5

	// realTime is the longest virtual time that real processes sit out. No try starts later than that, either.
	realTime = time.Minute
	// realSlack is what a real try gets beyond twice the virtual time of the failure. If it gets past that, a long sleep may follow.
	realSlack = 20 * time.Second
)

// A comparison is what real processes have made of a simulated failure.
type comparison struct {
	passes, failures, others int    // the tries that have passed, failed alike, and failed in another way
	obstacle                 string // why a try had no verdict, or none was made
	begun                    bool
}

func (c comparison) tries() int { return c.passes + c.failures + c.others }

// allPassed reports whether real processes have contradicted the simulation.
func (c comparison) allPassed() bool { return c.passes > 0 && c.passes == c.tries() }

func (c comparison) String() string {
	if c.tries() == 0 && c.begun {
		return "no verdict on real processes: " + c.obstacle
	}
	if c.tries() == 0 {
		return "not tried on real processes: " + c.obstacle
	}
	text := fmt.Sprintf("on real processes it failed %d of %s", c.failures, plural.Of(c.tries(), "time"))
	if c.others > 0 {
		text += fmt.Sprintf(", and %s in another way", plural.Of(c.others, "time"))
	}
	return text
}

// repeats reports whether a trial has failed, or could not run, for the same reason as another.
func repeats(o, failure search.Outcome) bool {
	return (o.Verdict == judge.Failed || o.Verdict == judge.Unusable) && o.Resembles(failure.Judgment)
}

// suspectModel tries a new simulated failure on real processes if every trial has it, as a limit of the model would cause. It
// sets f.suspect if the model may be to blame. If every trial has the failure, it also returns a calm run without steps.
func (e *exploration) suspectModel(ctx context.Context, t testing.TB, f *discovery) (calm search.Outcome, always bool) {
	if !f.failure.IsSimulated() {
		return calm, false
	}
	briefly, cancel := context.WithTimeout(ctx, calmTime)
	defer cancel()
	calm, always = e.searcher.WithoutFaults(briefly, f.failure, calmSchedules, func(o search.Outcome) bool { return repeats(o, f.failure) })
	if always {
		e.live(t)("a failure needs no fault: %s", oneLine(f.failure.Failure))
		f.onReal = e.tryOnReal(ctx, t, calm.Plan, calm, suspectTries)
		unconfirmed := f.onReal.tries() == 0 && calm.Simulation.Denied != nil
		f.suspect = f.onReal.allPassed() || unconfirmed
	}
	return calm, always
}

// confirm tries the shrunk plan of a simulated failure on real processes, unless they have had their turn.
func (e *exploration) confirm(ctx context.Context, t testing.TB, f *discovery) {
	if f.failure.IsSimulated() && f.onReal == nil && ctx.Err() == nil {
		f.onReal = e.tryOnReal(ctx, t, f.plan, f.failure, planTries)
	}
}

// tryOnReal runs the plan of a simulated failure on real processes, for a bounded time.
func (e *exploration) tryOnReal(ctx context.Context, t testing.TB, plan faultplan.Plan, failure search.Outcome, tries int) *comparison {
	switch {
	case e.word == simulation.Only:
		return &comparison{obstacle: "the test has simulate=only"}
	case e.settings.debug:
		return &comparison{obstacle: "each try would wait for a debugger"}
	case failure.Simulation.Length > realTime:
		return &comparison{obstacle: fmt.Sprintf("the trial takes %v of virtual time", failure.Simulation.Length.Round(time.Second))}
	}
	e.live(t)("trying it on real processes")
	limit := 2*failure.Simulation.Length + realSlack
	ctx, cancel := context.WithTimeout(ctx, realTime+limit) // a trial's own limit grows on a busy machine, and excludes builds
	defer cancel()

	c := &comparison{obstacle: "there was no time", begun: true}
	began := time.Now()
	e.realSearcher().Each(ctx, false, func() (trial.Spec, bool) {
		tries--
		return trial.Spec{Plan: plan, Replay: true, Discard: true, Limit: limit}, tries >= 0 && time.Since(began) < realTime
	}, func(_ trial.Spec, o search.Outcome) bool {
		switch {
		case o.Verdict == judge.Passed:
			c.passes++
		case repeats(o, failure):
			c.failures++
		case o.Took >= limit:
			c.obstacle = fmt.Sprintf("a try was cut off after %v", o.Took.Round(time.Second))
			return false
		case o.Verdict == judge.Failed:
			c.others++
		default:
			c.obstacle = excerpt.FirstLine(o.Failure.Text + o.Skipped)
			return o.Verdict == judge.Unknown
		}
		return true
	})
	return c
}

// blame says what real processes have made of a failure and, unless they have had it too, what the model may have to do with it.
// Each line begins with a newline.
func (f discovery) blame() (lines string) {
	if f.onReal == nil {
		return strings.Join(append([]string{""}, f.failure.Simulation.Denials()...), "\n")
	}
	lines = "\n" + f.onReal.String()
	if f.onReal.failures > 0 {
		return lines
	}
	if f.suspect && f.onReal.allPassed() {
		lines += "\nthe two modes differ: every simulated trial fails, so this is either a limit of the simulation, or a bug that its latency exposes"
	}
	lines += strings.Join(append([]string{""}, f.failure.Simulation.Denials()...), "\n")
	if f.plan.Vary == nil { // otherwise there is a better explanation
		lines += fmt.Sprintf("\nthe simulated date is %s: to change it, set date in [simulation] of distributed.toml", f.failure.Simulation.Date)
	}
	if f.suspect && f.onReal.begun {
		lines += "\n" + simulation.Env + "=off runs the test on real processes"
	}
	return lines
}

// blameInconclusive is blame for a search that has neither passed nor found a failure, as when a node cannot start.
func (e *exploration) blameInconclusive(ctx context.Context, t testing.TB, r *search.Tally) {
	t.Helper()
	f := &discovery{failure: *cmp.Or(r.End, &r.Earliest)}
	if r.End != nil {
		calm, _ := e.suspectModel(ctx, t, f)
		calm.Discard()
	}
	if text := f.blame(); text != "" {
		logf(t)("that trial was simulated:%s", text)
	}
}
