package yield

import (
	"fmt"
	"testing"
	"time"

	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// A hot loop and many other sites come first, and must leave a chance to the last site.
func TestStallsReachAnySite(t *testing.T) {
	const trials, sites = 1000, 200
	lengths, atLast := make(map[time.Duration]bool), 0
	for seed := range uint64(trials) {
		c, o := newOffer("sync.(*Mutex).Lock main.put")
		c.queue, c.odds = sched.NewStepped(seed), 0
		c.BeginStalls(vary.LongestStall)
		for range 1000 {
			yields(c, o)
		}
		for i := range sites {
			if o.Operation = fmt.Sprint("operation ", i); yields(c, o) && i >= sites-10 {
				atLast++
			}
		}
		var sum time.Duration
		for _, y := range c.Yielded {
			lengths[y.Stall], sum = true, sum+y.Stall
		}
		if sum > vary.LongestStall {
			t.Fatalf("seed %d: the stalls take %v", seed, sum)
		}
	}
	// One stall for each trial would reach the last ten sites about seven times.
	if !lengths[vary.ShortestStall] || !lengths[vary.LongestStall] || atLast < 40 {
		t.Errorf("got the lengths %v, and %d stalls at the last sites", lengths, atLast)
	}
}
