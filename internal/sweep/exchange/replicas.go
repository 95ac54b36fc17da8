package exchange

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/sweep/exchange/order"
	"github.com/distkit/dist/internal/text/plural"
)

// This file finds out whether a race of two members also occurs within one. A mutex or a cache of the service may prevent it there,
// and then it matters only to those who run replicas.

// A single is the first member of a subject.
type single struct{ Subject }

func (s single) Members() []int { return s.Subject.Members()[:1] }

func (single) FindSharing(context.Context, func() error) (Sharing, error) { return Sharing{}, nil }

// The notes on a failed order.
const (
	alsoInOne  = "one process has this race too"
	maybeInOne = "the requests ran as two replicas, so in one process a mutex or a cache may prevent this race"
)

// compareWithOne returns a note for each of some failed runs. It claims that a race needs replicas only after a whole sweep of one
// member has lacked its symptom.
func (v *interleaver) compareWithOne(ctx context.Context, failed []*run, chosen selection) map[*run]string {
	notes := make(map[*run]string)
	if !v.ComparesWithOne || len(v.Members()) == 1 {
		return notes
	}
	one := &interleaver{profile: v.profile, sweep: &sweep{
		Scenario: v.Scenario, t: v.t, began: time.Now(), tap: v.tap, assertions: v.assertions, limits: v.limits,
	}}
	one.Subject, one.Opener = single{v.Subject}, nil
	var open []*run
	for _, r := range failed {
		notes[r] = maybeInOne
		switch {
		case chosen.order != nil, ctx.Err() != nil:
		case slices.ContainsFunc(v.failures, (*run).failsThroughT): // another such failure would be printed, and go unnoticed
		case r.hasTimedOut(): // the service may still be stuck
		case r.pairRuns == nil && one.repeats(ctx, r):
			notes[r] = alsoInOne
		default:
			open = append(open, r)
		}
	}
	if open == nil {
		return notes
	}
	v.progress.Store(new("trying the two requests in one process"))
	one.deadline = time.Now().Add(enough)
	if one.recordSerial(ctx) != nil {
		return notes
	}
	runs, err := one.bothSerial(ctx)
	if err == nil {
		err = one.tryFrom(ctx, runs, selection{})
	}
	isComplete := err == nil && one.failures == nil && one.doubtful == nil && one.stopped == "" && one.untried == nil && one.beyond == 0
	// A client that refuses concurrent calls says nothing about the service.
	isComplete = isComplete && one.errors.unexpected == nil
	for _, r := range open {
		switch {
		case slices.ContainsFunc(one.failures, r.hasSymptomOf):
			notes[r] = alsoInOne
		case isComplete && (r.pairRuns == nil || one.pairs == 0): // a pair may pass by luck
			notes[r] = fmt.Sprintf("this race was found only with replicas: with both requests on %s, %s", v.nameOf(v.first()), one.whyItPasses())
		}
	}
	return notes
}

// repeats reports whether the order of a run fails in the same way in this sweep.
func (v *interleaver) repeats(ctx context.Context, failed *run) bool {
	r := v.newRun()
	err := v.force(ctx, r, order.Config{Order: failed.trace.Order, WaitTimeout: v.profile.WaitTimeout()})
	return err == nil && r.failure != nil && !r.starved && r.hasSymptomOf(failed)
}

func (r *run) hasSymptomOf(other *run) bool { return r.symptom() == other.symptom() }

func (r *run) failsThroughT() bool { return errors.Is(r.failure, errAssertion) }

// whyItPasses completes a sentence about a sweep of one member that has passed.
func (v *interleaver) whyItPasses() string {
	text := "all " + plural.Of(v.ran, "order") + " pass"
	if v.waitsInMemory != nil {
		return text + ", because one request waits for the other in memory, as for a mutex or a connection"
	}
	return text + ", so something in its memory prevents the race, such as a cache"
}
