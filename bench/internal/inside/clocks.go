//go:build unix

package inside

import (
	"context"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// readClock returns how long time.Now takes in each of some batches, in nanoseconds by this
// process's clock.
func readClock(_ context.Context, calls int) ([]float64, error) {
	times := make([]float64, 20)
	for i := range times {
		begin, end := time.Now(), time.Time{}
		for range calls {
			end = time.Now()
		}
		times[i] = float64(end.Sub(begin)) / float64(calls)
	}
	return times, nil
}

// clocks has two nodes read their clocks. One has been stepped, and runs fast.
func clocks(t *testing.T) {
	const rate = 1.5
	c := dist.Require(t)
	c.Node(0).Clock().Step(time.Hour)
	c.Node(0).Clock().Rate(rate)
	on := func(n *dist.Node, rate float64) func() ([]float64, error) {
		return func() ([]float64, error) {
			times, err := dist.Call(t.Context(), n, readClock, job.Calls)
			for i := range times {
				times[i] /= rate
			}
			return times, err
		}
	}
	inTurns(t, on(c.Node(0), rate), on(c.Node(1), 1))
}
