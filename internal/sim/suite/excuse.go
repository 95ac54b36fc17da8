package suite

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/policy"
)

// This file finds out by experiments whether a failed check needs a slow machine, or the splitting of a small write.
//
// Any change to a trial may also change its schedule, and so let a rare failure pass by luck. So each excuse has to show that the
// failure goes away with the change that matters, and stays with one that does not.

// An excuse is why a failure only warns.
type excuse struct {
	need   policy.Need
	part   vary.Kind  // without which it does not occur
	timing job.Timing // with which it does not either; only for a slow machine
	text   string
}

// or returns the excuse that also covers another of the same failure.
func (e *excuse) or(other *excuse) *excuse {
	both := *e
	if other.need == e.need {
		both.timing.Places = slices.Compact(slices.Sorted(slices.Values(slices.Concat(e.timing.Places, other.timing.Places))))
		both.timing.Slack = max(e.timing.Slack, other.timing.Slack)
	}
	return &both
}

// timingFor returns the timing for a trial. A stall may go on for long after the wait that it has spoiled.
func (e *excuse) timingFor(run sim.PlainRun) *job.Timing {
	return &job.Timing{Places: e.timing.Places, Slack: e.timing.Slack + vary.Stalled(run.Facts.Yielded)}
}

const (
	// otherSchedules is how many schedules have to pass without the part of the variation.
	otherSchedules = 10
	// leastSlack covers several of the longest pauses.
	leastSlack = 20 * time.Millisecond
	// maxSuspects is how many lines of the tests are made more patient, one after the other.
	maxSuspects = 6
	// Of so many trials whose waits differ by a few microseconds, so many have to fail.
	placebos, failedPlacebos = 4, 2
)

// An experiment reruns the tests of a failure.
type experiment struct {
	*search
	ctx     context.Context
	failure occurrence
	err     error // the first; no trial runs after it
}

// run returns a trial's result, and whether and when it has had the failure. After an error, all trials seem to have it.
func (e *experiment) run(t sim.PlainTrial) (run sim.PlainRun, at time.Duration, fails bool) {
	if e.err != nil {
		return run, 0, true
	}
	if run, e.err = e.rerun(e.ctx, e.failure.attempt, t); e.err != nil {
		return run, 0, true
	}
	if i := slices.IndexFunc(run.Failures, e.failure.is); i >= 0 {
		return run, run.Failures[i].At, true
	}
	return run, 0, false
}

func (e *experiment) fails(t sim.PlainTrial) bool {
	_, _, fails := e.run(t)
	return fails
}

// getsPast reports whether a trial lacks the failure, and has not ended its test before the time of that.
func (e *experiment) getsPast(t sim.PlainTrial, at time.Duration) bool {
	run, _, fails := e.run(t)
	return !fails && !slices.ContainsFunc(run.Failures, func(f sim.PlainFailure) bool {
		isNew := !slices.ContainsFunc(e.failure.run.Failures, occurrence{PlainFailure: f}.is)
		return f.Test == e.failure.Test && f.At < at && isNew
	})
}

// passesWithout reports whether a trial passes without a part of a variation, and so do other schedules that have much of the rest.
func (e *experiment) passesWithout(t sim.PlainTrial, part, of vary.Kind) bool {
	t.Without = append(slices.Clip(t.Without), part)
	tries := otherSchedules
	if e.failure.run.CPU > shrinkingCost/otherSchedules {
		tries = 3
	}
	for range tries {
		if e.fails(t) {
			return false
		}
		t.Plan.Vary, t.Singles = t.Plan.Vary.With(of, 2), nil
		t.Plan.Schedule++
	}
	return true
}

// findExcuse returns the excuse of a failed check, or nil. least is its shrunk trial.
func (s *search) findExcuse(ctx context.Context, o occurrence, least shrunk) (found *excuse, _ error) {
	e, t := &experiment{search: s, ctx: ctx, failure: o}, least.PlainTrial
	if t.Singles != nil { // other schedules yield at the same sites
		for _, y := range least.yielded {
			t.Plan.Yields = append(t.Plan.Yields, y.Site)
		}
	}
	if t.Plan.Vary[vary.Yield]+t.Plan.Vary[vary.Stall] > 0 && !slices.Contains(t.Without, vary.Pause) {
		found = e.slowMachine(t)
	}
	if found == nil && t.Plan.Vary[vary.ShortRead] > 0 && !slices.Contains(t.Without, vary.SplitWrite) {
		found = e.splitWrite(t)
	}
	if e.err != nil {
		return nil, e.err
	}
	return found, nil
}

func (e *experiment) splitWrite(t sim.PlainTrial) *excuse {
	if !e.passesWithout(t, vary.SplitWrite, vary.ShortRead) {
		return nil
	}
	// Such a failure comes back whenever the same read is cut, so it is no matter of luck.
	t.Plan.Vary = t.Plan.Vary.With(vary.ShortRead, 1)
	for range otherSchedules {
		if t.Plan.Schedule++; e.fails(t) {
			const text = "it needs a short read that splits a small write within one host: TCP allows that, but Linux does not do it on loopback"
			return &excuse{need: policy.SplitWrite, part: vary.SplitWrite, text: text}
		}
	}
	return nil
}

func (e *experiment) slowMachine(t sim.PlainTrial) *excuse {
	t.Timing = new(job.Timing)
	watched, at, fails := e.run(t)
	if !fails {
		return nil
	}
	for _, suspect := range suspects(watched.Spans, at) {
		t.Timing = suspect.timingFor(watched)
		if !e.getsPast(t, at) || !e.failsWithPlacebo(t) {
			continue
		}
		if t.Timing = nil; !e.passesWithout(t, vary.Pause, vary.Yield) { // a mere change of order will do
			return nil
		}
		return suspect
	}
	return nil
}

// failsWithPlacebo reports whether a trial still fails if the slack of its Timing is too small to matter.
func (e *experiment) failsWithPlacebo(t sim.PlainTrial) bool {
	failed := 0
	for i := 1; i <= placebos && failed < failedPlacebos; i++ {
		t.Timing = &job.Timing{Places: t.Timing.Places, Slack: -time.Duration(i) * time.Microsecond} // a longer wait would break a tie
		if t.Timing.Places[0] == job.Clock {                                                         // which can only lag
			t.Timing.Slack *= -1
		}
		if e.fails(t) {
			failed++
		}
	}
	return failed == failedPlacebos
}

// suspects returns the excuses that a failure at some time may have, the likeliest first: one for each of the last waits that a pause
// has run into, one for the clock, and one for all those waits.
func suspects(spans []job.Span, at time.Duration) (all []*excuse) {
	var waits *excuse
	for _, span := range slices.Backward(spans) {
		place, what := span.Place, "the wait"
		if span.IsClock {
			place, what = job.Clock, "the time that is measured"
		}
		isListed := slices.ContainsFunc(all, func(e *excuse) bool { return e.timing.Places[0] == place })
		if span.End > at || isListed || len(all) == maxSuspects {
			continue
		}
		e := &excuse{need: policy.SlowMachine, part: vary.Pause, timing: job.Timing{Places: []string{place}, Slack: max(2*span.Paused, leastSlack)}}
		e.text = fmt.Sprintf("it needs a slow machine: %s at %s has to span a pause of %v, so the test assumes a quick machine", what, span.Place, span.Paused.Round(time.Microsecond))
		all = append(all, e)
		if span.IsClock {
			e.timing.Slack = time.Hour
		} else if waits == nil {
			waits = e
		} else {
			waits = waits.or(e)
		}
	}
	if waits != nil && len(waits.timing.Places) > 1 {
		all = append(all, waits)
	}
	return all
}

// isExcused reports whether the excuse for one occurrence of a failure also covers another.
func (s *search) isExcused(ctx context.Context, old *excuse, o occurrence) (bool, error) {
	t := o.recipe.trial()
	if slices.Contains(t.Without, old.part) {
		return false, nil
	}
	if old.need == policy.SlowMachine {
		t.Timing = old.timingFor(o.run)
	} else {
		t.Without = append(slices.Clip(t.Without), old.part)
	}
	e := &experiment{search: s, ctx: ctx, failure: o}
	fails := e.fails(t)
	return !fails, e.err
}
