package yield

import (
	"math/bits"
	"math/rand/v2"
	"time"

	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// This file has the long pauses of a trial: see vary.Stall.

// stallScales lets even a single stall reach the end of a test with a thousand sites.
const stallScales = 10

// stalls are those of one trial. A failure usually needs only one, but at one of thousands of sites. So a trial has as many as fit into
// the time of the longest: they try more sites, and outlast no timeout that a single one could not.
type stalls struct {
	lottery *sched.Lottery
	random  *rand.Rand
	scales  int           // a length is drawn from so many powers of two
	sum     time.Duration // of all that the trial may have
	left    time.Duration // of that
}

// BeginStalls has the Chooser answer some of the offers from now on with a stall, beyond any Budget, until those have some sum.
// Further calls do nothing.
func (c *Chooser) BeginStalls(sum time.Duration) {
	if c.stalls != nil || c.NoPauses {
		return
	}
	r := c.queue.Stream(string(vary.Stall))
	scales := 1 + r.IntN(bits.Len(uint(sum/vary.ShortestStall)))
	c.stalls = &stalls{lottery: sched.NewLottery(r, stallScales), random: r, scales: scales, sum: sum, left: sum}
}

// A freeze stops each goroutine at its next offer, until the same moment. So it is when a process loses its processors.
type freeze struct {
	lottery *sched.Lottery
	until   time.Duration // 0 until it has begun
}

// BeginFreeze has the Chooser begin one at some offer from now on. Further calls do nothing.
func (c *Chooser) BeginFreeze() {
	if c.freeze == nil && !c.NoPauses {
		c.freeze = &freeze{lottery: sched.NewLottery(c.queue.Stream(string(vary.Freeze)), stallScales)}
	}
}

// isPending reports whether the freeze is yet to come. Other pauses would leave it no room within vary.MostDelay. f may be nil.
func (f *freeze) isPending() bool { return f != nil && f.until == 0 }

// at returns what is left of the freeze, at the offer that a site has just had. f may be nil.
func (f *freeze) at(s *site, now time.Duration) time.Duration {
	if f == nil {
		return 0
	}
	if f.isPending() && f.lottery.Picks(s.id, s.offers) {
		f.until = now + vary.AimedStall
	}
	return max(f.until-now, 0)
}

// at returns the length of the stall for the offer that a site has just had; usually 0. all may be nil.
func (all *stalls) at(s *site) time.Duration {
	if all == nil || all.left == 0 || !all.lottery.Picks(s.id, s.offers) {
		return 0
	}
	scale := all.scales - 1 // the first is the longest, or short ones would rarely leave room for that
	if all.left < all.sum {
		scale = all.random.IntN(all.scales)
	}
	length := min(vary.ShortestStall<<scale, all.left)
	all.left -= length
	return length
}
