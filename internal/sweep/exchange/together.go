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

// pairRuns has the runs of one pair of writes.
type pairRuns struct {
	order.Pair
	waitTimeout time.Duration

	runs   []*run // in which both writes were released together, or which have failed
	tries  int    // their number
	calm   int    // those of them during which a CPU was idle
	failed []*run
	stalls int // tries that took long, as when a server has to detect a deadlock
	misses int // the other runs
}

// String quotes the two writes.
func (v *pairRuns) String() string {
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
		pairRuns := &pairRuns{Pair: pair, waitTimeout: v.profile.WaitTimeout()}
		err := v.tryPair(ctx, pairRuns)
		v.countPairRuns(pairRuns)
		switch {
		case err != nil:
			return err
		case pairRuns.failed != nil, pairRuns.calm >= pairTries:
		case pairRuns.isStalled() && pairRuns.calm > 0: // the writes have met in the server
			v.stalled = pairRuns
		case pairRuns.tries < pairTries && !pairRuns.isStalled():
			v.cutShort = pairRuns
		default:
			v.crowded = pairRuns
		}
	}
	return nil
}

// tryPair runs a pair in bursts, and measures the machine's load during each. As long as the sweep has time to spare, it makes
// up for a burst that does not count, once the machine is idle. After that, it makes only the usual tries, which may still fail.
func (v *interleaver) tryPair(ctx context.Context, pairRuns *pairRuns) error {
	for insists := true; ; {
		from, began, idle := pairRuns.tries, time.Now(), measureIdle()
		if err := v.fire(ctx, pairRuns, func() bool { return pairRuns.tries == from+burstTries || pairRuns.isStalled() }); err != nil {
			return err
		}
		isBusy := isBelow(idle, minIdleCPUs)
		isCrowded := isBusy && (!pairRuns.Writes[0].Access().Atomic || pairRuns.isStalled())
		if !isCrowded {
			pairRuns.calm += pairRuns.tries - from
		}
		needsTries := pairRuns.failed == nil && pairRuns.calm < pairTries
		if needsTries && insists && (isCrowded || pairRuns.isLost()) {
			if insists = !v.hasGap() && v.awaitIdle(ctx, time.Since(began)); insists {
				pairRuns.misses, pairRuns.stalls = 0, 0
			}
		}
		switch {
		case pairRuns.isLost():
			v.wasBusy = v.wasBusy || isBusy
			return nil
		case pairRuns.isStalled(), v.isStopped(), pairRuns.tries >= maxPairTries, pairRuns.failed != nil && pairRuns.tries >= pairTries:
			return nil
		case pairRuns.tries >= v.maxTries() && !(needsTries && insists):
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
	pairRuns := &pairRuns{Pair: order.Pair{Order: o, Took: [2]time.Duration{v.profile.Pace, v.profile.Pace}}, waitTimeout: v.profile.WaitTimeout()}
	err := v.fire(ctx, pairRuns, func() bool {
		return pairRuns.tries == maxPairTries || pairRuns.failed != nil || pairRuns.stalls == pairTries
	})
	v.countPairRuns(pairRuns)
	return pairRuns.tries > 0, err
}

// fire performs runs until a pair has had enough, or too many of them have missed its order.
func (v *interleaver) fire(ctx context.Context, pairRuns *pairRuns, hasEnough func() bool) error {
	for !hasEnough() && !v.isStopped() && !pairRuns.isLost() {
		r := v.newRun()
		if err := v.force(ctx, r, order.Config{Order: pairRuns.order(), Aim: pairRuns.aim(), WaitTimeout: pairRuns.waitTimeout}); err != nil {
			return err
		}
		switch {
		case r.trace == nil && r.starved:
			pairRuns.misses++
			continue
		case r.trace == nil:
			return r.unprovoked("after " + plural.Of(v.ran, "order"))
		case r.starved, r.failure == nil && !r.trace.Followed():
			pairRuns.misses++
			if waits := r.trace.Waits(); waits != nil { // no lock precedes a pair, so a query was slow
				pairRuns.waitTimeout = v.longerThan(pairRuns.waitTimeout, waits)
			}
			continue
		case r.failure != nil:
			r.pairRuns = pairRuns
			pairRuns.failed = append(pairRuns.failed, r)
		case r.took() > max(minStall, 10*v.serialTook):
			pairRuns.stalls++
		}
		pairRuns.tries++
		pairRuns.runs = append(pairRuns.runs, r)
	}
	return nil
}

// countPairRuns adds the runs of a pair to the results.
func (v *interleaver) countPairRuns(pairRuns *pairRuns) {
	if pairRuns.tries > 0 {
		v.pairs++
		v.mostTries = max(v.mostTries, pairRuns.tries)
		v.count(pairRuns.runs...)
	}
}

// order returns the order of the next try. Each leader gets tries with either request early.
func (v *pairRuns) order() order.Order {
	if v.Mirror != nil && v.tries/2%2 == 1 {
		return *v.Mirror
	}
	return v.Order
}

// aim returns the timing of the next try. Mostly the writes are as close as can be. Some tries release one in the middle of the
// other, since the moment that matters may come late in a long statement.
func (v *pairRuns) aim() order.Aim {
	aim := order.Aim{Early: v.tries % 2}
	if took := v.Took[aim.Early]; v.tries%3 == 2 && took > time.Millisecond { // a shorter sleep would outlast the statement
		aim.Lag = rand.N(took)
	}
	return aim
}

// isStalled reports whether the tries are too slow to go on, and not just because of a hiccup of the machine.
func (v *pairRuns) isStalled() bool { return v.stalls >= 2 && 4*v.stalls >= v.tries }

// isLost reports whether too many runs have missed the order to go on.
func (v *pairRuns) isLost() bool { return v.misses >= regularTries+2*v.tries }
