package exchange

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/sweep/exchange/order"
	"github.com/distkit/dist/internal/text/plural"
)

// This file lists and performs the runs of explore.Interleavings.

// An interleaver is a sweep whose runs are the orders of two requests.
type interleaver struct {
	*sweep
	profile    *order.Profile
	locks      order.Locks
	serialTook time.Duration // the longer of the two serial orders

	ran       int  // orders, the serial ones included
	prevented int  // those of them in which a request had to wait for the other
	timeouts  int  // those in which a call has timed out
	overlap   bool // one of them was neither serial nor a pair
	untried   []order.Candidate
	beyond    int  // the orders that maxOrders has cut off
	doubtful  *run // has failed, but passes once dist no longer takes a slow query for a wait; nil if there is none
	errors    callErrors

	waitsInMemory *order.Slice // has ended in a confirmed wait that no server explains; nil if there is none
	deadline      time.Time    // after which no run begins; zero if there is none

	pairs       int       // the orders that have released two writes together
	mostTries   int       // of one of them
	pairsBeyond int       // those that maxPairs has cut off
	cutShort    *pairRuns // one that has passed with too few tries; nil if there is none
	crowded     *pairRuns // one that has passed on a busy machine; nil if there is none
	stalled     *pairRuns // one that has passed, and was too slow for all tries; nil if there is none

	spare   time.Duration // what is left of maxSpare
	wasBusy bool          // the machine had no idle CPU when an order or a pair could not be forced
}

// requestNames are those of the parameters of explore.Interleavings.
var requestNames = [2]string{"first", "second"}

// Interleave implements explore.Interleavings. Otherwise it is like Run.
func Interleave(ctx context.Context, t testing.TB, scenario Scenario) error {
	t.Helper()
	return conduct(ctx, t, scenario, func(s *sweep, chosen selection) error {
		t.Helper()
		if chosen.isReplay() {
			return errOtherSweep
		}
		v := &interleaver{sweep: s, spare: spareFor(t)}
		if err := v.recordSerial(ctx); err != nil {
			return err
		}
		var err error
		if chosen.order != nil {
			err = v.replay(ctx, *chosen.order)
		} else {
			err = v.tryAll(ctx, chosen)
		}
		if v.failures == nil && v.doubtful != nil {
			v.failures = []*run{v.doubtful}
		}
		err = cmp.Or(err, s.findUnseen())
		v.reportOrders(ctx, chosen)
		if err := cmp.Or(err, v.lackOfOrders()); err != nil {
			return err
		}
		s.settle(chosen, v.evidenceOfOrders(), plural.Of(v.ran, "order")+" of the two requests, "+v.setting(), "break the exchanges of each request with explore.Exchanges")
		return nil
	})
}

// recordSerial warms the nodes up, and makes the profile.
func (v *interleaver) recordSerial(ctx context.Context) error {
	v.opens.plain = func(r *run) error { return v.force(ctx, r, order.Config{WaitTimeout: v.profile.WaitTimeout()}) }
	ledBy := func(leader int) rehearsal {
		return func(r *run) error {
			v.profile = &order.Profile{Linger: max(v.limits.linger, minLinger)}
			return v.serial(ctx, r, leader)
		}
	}
	both := []rehearsal{ledBy(0), ledBy(1)}
	runs, usual, err := v.rehearse(ctx, both, slices.Repeat(both, recordings))
	if err != nil {
		return err
	}
	var samples []order.Sample
	for _, r := range runs {
		samples = append(samples, order.Sample{Trace: r.trace, Recording: r.recording})
	}
	if v.profile, err = order.NewProfile(samples); err != nil {
		return err
	}
	v.limits = limitsFor(usual, v.Lease, v.profile.Linger)
	return cmp.Or(v.findUnseen(), checkSuccess(runs), v.lackOfExchanges())
}

// serial performs a serial order, which has to pass.
func (v *interleaver) serial(ctx context.Context, r *run, leader int) error {
	switch err := v.force(ctx, r, order.Config{Order: order.Order{Leader: leader}, WaitTimeout: v.profile.WaitTimeout()}); {
	case err != nil:
		return err
	case r.failure == nil && r.starved: // the check accepts a timeout, but that says nothing about the requests
		return overloaded(context.DeadlineExceeded)
	case r.failure == nil:
		v.errors.expect(r)
		return nil
	}
	what := fmt.Sprintf("the scenario fails without any interleaving, when %s runs after %s", requestNames[1-leader], requestNames[leader])
	return fmt.Errorf("%w%s", r.unprovoked(what), strings.Join(append([]string{""}, r.outcomes()...), "\n"))
}

// bothSerial performs the two serial orders.
func (v *interleaver) bothSerial(ctx context.Context) (runs []*run, err error) {
	for leader := range requestNames {
		var r *run
		err := v.despiteLoad(func() error {
			r = v.newRun()
			return v.serial(ctx, r, leader)
		})
		if err != nil {
			return nil, err
		}
		runs = append(runs, r)
	}
	return runs, checkSuccess(runs)
}

// checkSuccess returns an error if a request has failed in all of some serial runs. A check would take that for the loser of a race.
func checkSuccess(runs []*run) error {
	for i, name := range requestNames {
		if !slices.ContainsFunc(runs, func(r *run) bool { return r.calls[i].err == nil }) {
			return fmt.Errorf("%s has to succeed in one of the two serial orders, but fails in both: %w", name, runs[i].calls[i].err)
		}
	}
	return nil
}

// force performs a run in an order, as far as the requests allow. c has the order, its aim and its timeout.
func (v *interleaver) force(ctx context.Context, r *run, c order.Config) error {
	// Each preemption may lead to a wait of each request.
	timeout := v.Lease + v.limits.waitTimeout + 2*order.MaxPreemptions*c.WaitTimeout
	c.Profile, c.Nodes, c.Exempt = v.profile, [2]int{v.first(), v.second()}, v.leavesOut
	c.Start = func(i int) <-chan struct{} {
		return r.send(ctx, requestNames[i], v.Requests[i], c.Nodes[i], timeout).done
	}
	err := r.perform(ctx, v.first(), nil, func() error {
		scheduler := order.NewScheduler(c)
		v.tap.SetGate(scheduler)
		r.trace = scheduler.Run(ctx)
		v.noteSubstitute(r.trace.Substitute())
		if c.Order.Leader == 1 {
			slices.Reverse(r.calls)
		}
		return nil
	})
	if r.hasTimedOut() && !r.crashed && v.isStarved() {
		r.starved = true
	}
	return err
}

func (r *run) hasTimedOut() bool {
	return slices.ContainsFunc(r.calls, func(c *call) bool { return c.timedOut })
}

// tryAll tries the serial orders, then those with one preemption, those with two, and last the pairs of writes, whose failures
// depend on luck.
func (v *interleaver) tryAll(ctx context.Context, chosen selection) error {
	v.t.Helper()
	runs, err := v.bothSerial(ctx)
	if err != nil {
		return err
	}
	v.announce(v.agendaOf(runs))
	return v.tryFrom(ctx, runs, chosen)
}

// tryFrom is the rest of tryAll, given the two serial runs.
func (v *interleaver) tryFrom(ctx context.Context, runs []*run, chosen selection) error {
	v.ran, v.serialTook = len(runs), max(runs[0].took(), runs[1].took())
	once, err := v.tryAndVerify(ctx, []*order.Trace{runs[0].trace, runs[1].trace}, chosen)
	if err != nil {
		return err
	}
	pairs := v.profile.Pairs(once, !v.overlap && v.untried == nil)
	if _, err := v.tryAndVerify(ctx, once, chosen); err != nil {
		return err
	}
	if err := v.tryPairs(ctx, pairs, chosen); err != nil {
		return err
	}
	return v.checkHealth(ctx)
}

// shouldStop reports whether to leave out the next kind of order. After a failure, those are only harder to read.
func (v *interleaver) shouldStop(chosen selection) bool {
	if v.stopped == "" && v.failures != nil && !chosen.all {
		v.stopped = stoppedEarly
	}
	return v.stopped != ""
}

// isStopped reports whether no further order or try should begin.
func (v *interleaver) isStopped() bool {
	if v.stopped == "" && !v.deadline.IsZero() && time.Now().After(v.deadline) {
		v.stopped = "its time is up"
	}
	return v.stopped != ""
}

// tryLevel tries the orders that have one preemption more than some traces, and returns theirs.
func (v *interleaver) tryLevel(ctx context.Context, earlier []*order.Trace, chosen selection) (traces []*order.Trace, err error) {
	var level []order.Candidate
	for _, t := range earlier {
		level = append(level, v.successors(t)...)
	}
	if level = slices.DeleteFunc(level, v.locks.Prevent); len(level) == 0 || v.shouldStop(chosen) {
		return nil, nil
	}
	if room := max(maxOrders-v.ran, 0); len(level) > room {
		v.beyond += len(level) - room
		level = spread(level, room)
	}
	for i, c := range level {
		if v.stopped == "" && !chosen.all && v.hasEnough() {
			v.stopped = stoppedEarly
		}
		if v.isStopped() {
			break
		}
		v.progress.Store(new(fmt.Sprintf("%d of %d orders with %s, %d failed", i, len(level), plural.Either(len(c.Preemptions), "forced switch", "forced switches"), len(v.failures))))
		r, err := v.tryHard(ctx, c)
		switch {
		case err != nil:
		case r == nil && !c.Optional:
			v.untried = append(v.untried, c)
			err = v.checkHealth(ctx)
		case r != nil && r.trace.Followed():
			traces = append(traces, r.trace)
		}
		if err != nil {
			return nil, err
		}
	}
	return traces, nil
}

// spread returns n of some orders. They are spread over both requests, and the same in each sweep.
func spread[T any](all []T, n int) []T {
	rand.New(rand.NewPCG(0, 0)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:n]
}

func (v *interleaver) successors(t *order.Trace) []order.Candidate {
	next := v.profile.Successors(t)
	if v.knowsSenders() {
		return next
	}
	// Once a request has waited, both are under way, and one node or client does not tell whose an exchange is.
	return slices.DeleteFunc(next, func(c order.Candidate) bool { return c.Preemptions[len(c.Preemptions)-1].Slice > 1 })
}

// checkHealth returns an error if an order has left the service unable to serve, so that the later ones have tested nothing.
func (v *interleaver) checkHealth(ctx context.Context) error {
	if v.failures != nil {
		return nil
	}
	_, err := v.bothSerial(ctx)
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("after %s, which may have leaked a lock or a connection: %w", plural.Of(v.ran, "order"), err)
	}
	return err
}

// tryHard is like try. It gives more rounds to an order that alone would have the sweep skipped.
func (v *interleaver) tryHard(ctx context.Context, c order.Candidate) (*run, error) {
	for round := 0; ; round++ {
		idle := measureIdle()
		r, err := v.try(ctx, c)
		if err != nil || r != nil || c.Optional {
			return r, err
		}
		if round == extraRounds || v.hasGap() || v.failures != nil || v.isStopped() {
			v.wasBusy = v.wasBusy || isBelow(idle, minIdleCPUs) || v.isStarved()
			return nil, nil
		}
	}
}

// hasGap reports whether an order or a pair has been given up, so that no further effort can make the sweep pass.
func (v *interleaver) hasGap() bool { return v.untried != nil || v.cutShort != nil || v.crowded != nil }

// try adds an order to the results, and returns the run that has decided it; nil if it could not be forced.
func (v *interleaver) try(ctx context.Context, c order.Candidate) (decided *run, _ error) {
	for range ambiguousRuns {
		var r *run
		err := v.despiteLoad(func() (err error) {
			r, err = v.insist(ctx, c)
			return err
		})
		if err != nil {
			return nil, err
		}
		decided = cmp.Or(r, decided)
		if r == nil || r.failure != nil || !c.Ambiguous {
			break
		}
	}
	if decided != nil {
		v.overlap = v.overlap || !c.Optional
		v.count(decided)
	}
	return decided, nil
}

// insist runs an order until it has been followed, or the run fails. It returns that run, or nil if there is none.
//
// A slow query looks like one that waits for a lock. So a new wait counts only once it has occurred with a longer timeout, and has
// then ended with the help of the other request.
func (v *interleaver) insist(ctx context.Context, c order.Candidate) (*run, error) {
	misses, guesses := regularTries, 0
	if c.Optional {
		misses = irregularTries
	}
	var followed []*run
	for waitTimeout := v.profile.WaitTimeout(); misses > 0 && guesses < maxGuesses; {
		r := v.newRun()
		if err := v.force(ctx, r, order.Config{Order: c.Order, WaitTimeout: waitTimeout}); err != nil {
			return nil, err
		}
		switch {
		case r.trace == nil, r.starved && r.failure != nil && guesses > 0:
			return nil, r.unprovoked("after " + plural.Of(v.ran, "order"))
		case r.starved:
			guesses++
			continue
		case r.failure != nil && guesses == 0 && v.isDoubtful(r):
			v.doubtful = r
		case r.failure != nil:
			return r, nil
		case r.trace.Followed():
			followed = append(followed, r)
		}
		for _, w := range r.trace.Waits() {
			if confirmed := guesses > 0 && w.Unaided == 0; confirmed || r.hasTimedOut() {
				v.locks.Confirm(w)
			}
		}
		// Prefer an early run, whose timeout is that of its successors. It may decide who is the victim of a deadlock.
		if i := slices.IndexFunc(followed, func(r *run) bool { return len(v.newWaits(r)) == 0 }); i >= 0 {
			return followed[i], nil
		}
		if waits := v.newWaits(r); len(waits) > 0 {
			guesses++
			waitTimeout = v.longerThan(waitTimeout, waits)
		} else {
			misses--
		}
	}
	return nil, nil
}

// isDoubtful reports whether a failed run may not have had the order that it seems to have had, and is worth another try. If it
// has taken a slow write for a wait, the writes have run together, and their pair replays better than this order.
func (v *interleaver) isDoubtful(r *run) bool {
	return v.failures == nil && v.stopped == "" && !r.hasTimedOut() && len(v.newWaits(r)) > 0
}

// newWaits returns the waits of a run that are yet to be confirmed.
func (v *interleaver) newWaits(r *run) []order.Wait {
	return slices.DeleteFunc(r.trace.Waits(), v.locks.Explain)
}

// longerThan returns the timeout with which to confirm some waits.
func (v *interleaver) longerThan(waitTimeout time.Duration, waits []order.Wait) time.Duration {
	longer := max(2*waitTimeout, minHold)
	for _, w := range waits {
		longer = max(longer, w.Unaided*3/2)
	}
	return max(waitTimeout, min(longer, v.limits.waitTimeout))
}

// count adds an order to the results, given its runs.
func (v *interleaver) count(runs ...*run) {
	v.ran++
	v.errors.add(runs)
	if r := runs[0]; r.trace.Waits() != nil && !r.trace.Order.Together {
		v.prevented++
		if r.failure == nil {
			v.locks.Note(r.trace)
			v.waitsInMemory = cmp.Or(v.waitsInMemory, r.trace.WaitInMemory(r.recording))
		}
	}
	if slices.ContainsFunc(runs, (*run).hasTimedOut) {
		v.timeouts++
	}
	if i := slices.IndexFunc(runs, func(r *run) bool { return r.failure != nil }); i >= 0 {
		v.failures = append(v.failures, runs[i])
	}
}

// replay tries one order.
func (v *interleaver) replay(ctx context.Context, o order.Order) error {
	var found bool
	var err error
	if o.Together {
		found, err = v.replayPair(ctx, o)
	} else {
		var r *run
		r, err = v.try(ctx, order.Candidate{Order: o, Ambiguous: true})
		found = r != nil
	}
	if !found && v.doubtful == nil && err == nil {
		return fmt.Errorf("the order that %s names no longer applies to the requests: unset it to try all orders", envExchange)
	}
	return err
}
