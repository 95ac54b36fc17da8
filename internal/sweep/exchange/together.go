package exchange

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/distkit/dist/internal/sweep/exchange/order"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/internal/text/plural"
)

// This file looks for races inside a server, by releasing two writes together.

// A volley is the runs of one pair of writes.
type volley struct {
	order.Pair
	tries  int // in which both writes were released together, or which have failed
	failed []*run
	stalls int // tries that took long, as when a server has to detect a deadlock
}

// minIdleCPUs is how many CPUs have to be idle, on average, for a pair's passes to count. With fewer, the server's two threads queue
// for one CPU, and each write may be over before the other begins. That does not show in the traffic, where both are in flight.
// The sweep and its server themselves keep a little more than one CPU busy, so an idle machine with two has less than one left.
const minIdleCPUs = 0.5

// measureIdle is a variable for the tests, which cannot choose the machine's load.
var measureIdle = load.MeasureIdle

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
		volley, idle := &volley{Pair: pair}, measureIdle()
		isComplete := func() bool {
			return volley.tries == v.maxTries() || volley.failed != nil && volley.tries >= pairTries || volley.isStalled()
		}
		if err := v.fire(ctx, volley, isComplete); err != nil {
			return err
		}
		if volley.failed == nil && volley.tries < pairTries {
			v.cutShort = volley
		}
		if cpus, ok := idle(); ok && cpus < minIdleCPUs && volley.failed == nil && volley.tries > 0 && !pair.Writes[0].Access().Atomic {
			v.crowded = volley
		}
	}
	return nil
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
	volley := &volley{Pair: order.Pair{Order: o, Took: [2]time.Duration{v.profile.Pace, v.profile.Pace}}}
	err := v.fire(ctx, volley, func() bool {
		return volley.tries == 10*pairTries || volley.failed != nil || volley.stalls == pairTries
	})
	return volley.tries > 0, err
}

// fire performs runs until a volley is complete, or too many of them have missed its order. It adds the volley to the results.
func (v *interleaver) fire(ctx context.Context, volley *volley, isComplete func() bool) error {
	var all []*run
	patience := v.profile.Patience()
	for misses := 0; !isComplete() && !v.isStopped() && misses < regularTries+2*volley.tries; {
		r := v.newRun()
		if err := v.force(ctx, r, order.Config{Order: volley.order(), Aim: volley.aim(), Patience: patience}); err != nil {
			return err
		}
		switch {
		case r.trace == nil:
			return r.unprovoked("after " + plural.Of(v.ran, "order"))
		case r.starved, r.failure == nil && !r.trace.Followed():
			misses++
			if waits := r.trace.Waits(); waits != nil { // no lock precedes a pair, so a query was slow
				patience = v.longerThan(patience, waits)
			}
			continue
		case r.failure != nil:
			r.volley = volley
			volley.failed = append(volley.failed, r)
		case r.took() > max(minStall, 10*v.serialTook):
			volley.stalls++
		}
		volley.tries++
		all = append(all, r)
	}
	if all != nil {
		v.pairs++
		v.mostTries = max(v.mostTries, volley.tries)
		v.count(all...)
	}
	return nil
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
