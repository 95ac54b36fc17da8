package yield

import (
	"math/bits"
	"time"

	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// This file has the one long pause of a trial: see vary.Stall.

// stallScales lets a stall reach the end of a test with a thousand sites.
const stallScales = 10

// StallOnce has the Chooser answer one offer with a stall, beyond any budget, and at most of some length. Call it before the first offer.
func (c *Chooser) StallOnce(limit time.Duration) {
	r := c.queue.Stream(string(vary.Stall))
	c.stallAt = sched.NewLottery(r, stallScales)
	c.stall = min(vary.ShortestStall<<r.IntN(bits.Len(uint(vary.LongestStall/vary.ShortestStall))), limit)
}

// stalls reports whether the offer that a site has just had is the one for the stall.
func (c *Chooser) stalls(s *site) bool {
	return c.stallAt != nil && !c.NoPauses && c.stallAt.Picks(s.id, s.offers)
}
