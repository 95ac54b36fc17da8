package yield

import (
	"testing"
	"time"

	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// A hot loop comes first, and must leave a chance to the site after it.
func TestOneStallAtAnySite(t *testing.T) {
	const trials = 1000
	lengths, afterLoop := make(map[time.Duration]bool), 0
	for seed := range uint64(trials) {
		c, o := newOffer("sync.(*Mutex).Lock main.put")
		c.queue, c.odds = sched.NewStepped(seed), 0
		c.StallOnce(vary.LongestStall)
		for range 10_000 {
			yields(c, o)
		}
		if o.Operation = "after Unlock"; yields(c, o) {
			afterLoop++
		}
		if len(c.Yielded) > 1 {
			t.Fatalf("seed %d: got %v", seed, c.Yielded)
		}
		lengths[vary.StallIn(c.Yielded)] = true
	}
	if !lengths[vary.ShortestStall] || !lengths[vary.LongestStall] || lengths[2*vary.LongestStall] || afterLoop == 0 {
		t.Errorf("got the lengths %v, and %d of %d stalls after the loop", lengths, afterLoop, trials)
	}
}
