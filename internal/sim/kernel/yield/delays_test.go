package yield

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist/internal/search/vary"
)

func TestNoSafeWaitMeetsMoreThanTheBound(t *testing.T) {
	const tick, ticks = time.Millisecond, 1000
	for seed := range uint64(50) {
		random, isDelayed := rand.New(rand.NewPCG(seed, 0)), make([]bool, 2*ticks)
		var d delays
		for now := 0; now < ticks; now += random.IntN(4) {
			if length := 1 << random.IntN(6); d.admit(time.Duration(now)*tick, time.Duration(length)*tick) {
				copy(isDelayed[now:], slices.Repeat([]bool{true}, length))
			}
		}
		most := 0
		for began := range ticks {
			wait := slices.Clone(isDelayed[began : began+int(vary.SafeWait/tick)])
			most = max(most, len(slices.DeleteFunc(wait, func(is bool) bool { return !is })))
		}
		if time.Duration(most)*tick != vary.MostDelay {
			t.Errorf("seed %d: a wait meets up to %d ms of delay, want %v", seed, most, vary.MostDelay)
		}
	}
}
