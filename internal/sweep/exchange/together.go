package exchange

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/distkit/dist/internal/sweep/exchange/order"
	"github.com/distkit/dist/internal/text/plural"
)

// This file looks for races inside a server, by releasing two writes together.

// A volley is the runs of one pair of writes.
type volley struct {
	order.Pair
	patience time.Duration

	runs   []*run // in which both writes were released together, or which have failed
	tries  int    // their number
	calm   int    // those of them during which a CPU was idle
	failed []*run
	stalls int // tries that took long, as when a server has to detect a deadlock
	misses int // the other runs
}

// String quotes the two writes.
func (v *volley) String() string {
	return fmt.Sprintf("%q and %q", v.Writes[0].Label(), v.Writes[1].Label())
}

// tryPairs releases each pair together, until one fails.
func (v *interleaver) tryPairs(ctx context.Context, pairs []order.Pair, chosen selection) error {
	if len(pairs) > maxPairs {
		v.pairsBeyond = len(pairs) - maxPairs
		pairs = spread(pairs, maxPairs)
	}
	for i, pair := range pairs {
		if v.shouldStop(chosen) {
			break
		}
		v.progress.Store(new(fmt.Sprintf("%d of %d pairs of writes, %d failed", i, len(pairs), len(v.failures))))
		volley := &volley{Pair: pair, patience: v.profile.Patience()}
		err := v.tryPair(ctx, volley)
		v.countVolley(volley)
		switch {
		case err != nil:
			return err
		case volley.failed != nil, volley.calm >= pairTries:
		case volley.isStalled() && volley.calm > 0: // the writes have met in the server
			v.stalled = volley
		case volley.tries < pairTries && !volley.isStalled():
			v.cutShort = volley
		default:
			v.crowded = volley
		}
	}
	return nil
}

// tryPair fires a volley in bursts, and measures the machine's load during each. As long as the sweep has time to spare, it makes
// up for a burst that does not count, once the machine is idle. After that, it makes only the usual tries, which may still fail.
func (v *interleaver) tryPair(ctx context.Context, volley *volley) error {
	for insists := true; ; {
		from, began, idle := volley.tries, time.Now(), measureIdle()
		if err := v.fire(ctx, volley, func() bool { return volley.tries == from+burstTries || volley.isStalled() }); err != nil {
			return err
		}
		isBusy := isBelow(idle, minIdleCPUs)
		isCrowded := isBusy && (!volley.Writes[0].Access().Atomic || volley.isStalled())
		if !isCrowded {
			volley.calm += volley.tries - from
		}
		owesTries := volley.failed == nil && volley.calm < pairTries
		if owesTries && insists && (isCrowded || volley.isLost()) {
			if insists = !v.hasGap() && v.awaitIdle(ctx, time.Since(began)); insists {
				volley.misses, volley.stalls = 0, 0
			}
		}
		switch {
		case volley.isLost():
			v.wasBusy = v.wasBusy || isBusy
			return nil
		case volley.isStalled(), v.isStopped(), volley.tries >= maxPairTries, volley.failed != nil && volley.tries >= pairTries:
			return nil
		case volley.tries >= v.maxTries() && !(owesTries && insists):
			return nil
		}
	}
}

// maxTries returns how often a pair is tried as long as it passes.
func (v *interleaver) maxTries() int {
	if v.overlap {
		return pairTries
	}
	return onlyPairTries
}

// replayPair tries one pair for much longer than a sweep does, since that may have been lucky.
func (v *interleaver) replayPair(ctx context.Context, o order.Order) (found bool, _ error) {
	volley := &volley{Pair: order.Pair{Order: o, Took: [2]time.Duration{v.profile.Pace, v.profile.Pace}}, patience: v.profile.Patience()}
	err := v.fire(ctx, volley, func() bool {
		return volley.tries == maxPairTries || volley.failed != nil || volley.stalls == pairTries
	})
	v.countVolley(volley)
	return volley.tries > 0, err
}

// fire performs runs until a volley has had enough, or too many of them have missed its order.
func (v *interleaver) fire(ctx context.Context, volley *volley, hasEnough func() bool) error {
	for !hasEnough() && !v.isStopped() && !volley.isLost() {
		r := v.newRun()
		if err := v.force(ctx, r, order.Config{Order: volley.order(), Aim: volley.aim(), Patience: volley.patience}); err != nil {
			return err
		}
		switch {
		case r.trace == nil && r.starved:
			volley.misses++
			continue
		case r.trace == nil:
			return r.unprovoked("after " + plural.Of(v.ran, "order"))
		case r.starved, r.failure == nil && !r.trace.Followed():
			volley.misses++
			if waits := r.trace.Waits(); waits != nil { // no lock precedes a pair, so a query was slow
				volley.patience = v.longerThan(volley.patience, waits)
			}
			continue
		case r.failure != nil:
			r.volley = volley
			volley.failed = append(volley.failed, r)
		case r.took() > max(minStall, 10*v.serialTook):
			volley.stalls++
		}
		volley.tries++
		volley.runs = append(volley.runs, r)
	}
	return nil
}

// countVolley adds a volley to the results.
func (v *interleaver) countVolley(volley *volley) {
	if volley.tries > 0 {
		v.pairs++
		v.mostTries = max(v.mostTries, volley.tries)
		v.count(volley.runs...)
	}
}

// order returns the order of the next try. Each leader gets tries with either request early.
func (v *volley) order() order.Order {
	if v.Mirror != nil && v.tries/2%2 == 1 {
		return *v.Mirror
	}
	return v.Order
}

// aim returns the timing of the next try. Mostly the writes are as close as can be. Some tries release one in the middle of the
// other, since the moment that matters may come late in a long statement.
func (v *volley) aim() order.Aim {
	aim := order.Aim{Early: v.tries % 2}
	if took := v.Took[aim.Early]; v.tries%3 == 2 && took > time.Millisecond { // a shorter sleep would outlast the statement
		aim.Lag = rand.N(took)
	}
	return aim
}

// isStalled reports whether the tries are too slow to go on, and not just because of a hiccup of the machine.
func (v *volley) isStalled() bool { return v.stalls >= 2 && 4*v.stalls >= v.tries }

// isLost reports whether too many runs have missed the order to go on.
func (v *volley) isLost() bool { return v.misses >= regularTries+2*v.tries }
