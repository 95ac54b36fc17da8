package shrink

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/ddmin"
	"github.com/distkit/dist/internal/search/vary"
)

// Singles returns those of the yields of a failed trial that its failure needs, in their order. fails runs the trial with only some.
// isMinimal says that each one that is left is needed; it is false if ctx has ended before that was known.
//
// It is delta debugging, after cutting off the yields that come too late to matter.
func Singles(ctx context.Context, yields []vary.Single, fails func([]vary.Single) bool) (needed []vary.Single, isMinimal bool) {
	for n := 0; n < len(yields) && ctx.Err() == nil; n = max(4*n, 1) {
		if fails(yields[:n]) {
			yields = yields[:n]
		}
	}
	// The loop above has already tried the trial without any yield.
	return ddmin.Minimize(ctx, yields, func(some []vary.Single) bool { return len(some) > 0 && fails(some) })
}

// Stalls halves each stall among the yields of a failed trial, for as long as the failure stays or until ctx ends. The length tells
// the user how likely the failure is.
func Stalls(ctx context.Context, yields []vary.Single, fails func([]vary.Single) bool) []vary.Single {
	for i := range yields {
		for yields[i].Pause/2 >= vary.ShortestStall && ctx.Err() == nil {
			shorter := slices.Clone(yields)
			if shorter[i].Pause /= 2; !fails(shorter) {
				break
			}
			yields = shorter
		}
	}
	return yields
}

// Delay returns about how much delay the yields of a failed trial have to add up to; 0 if another order of the goroutines is enough.
// If ctx ends early, the result may be too high.
func Delay(ctx context.Context, yields []vary.Single, fails func([]vary.Single) bool) (sum time.Duration) {
	const (
		manyTurns  = 64
		negligible = 64 * time.Microsecond // which only lets some messages over loopback overtake
	)
	shortened := func(by time.Duration) []vary.Single {
		shorter := slices.Clone(yields)
		for i, y := range shorter {
			if y.Pause > 0 {
				shorter[i].Turns, shorter[i].Pause = manyTurns, y.Pause/by
			}
		}
		return shorter
	}
	for _, y := range yields {
		sum += y.Pause
	}
	if sum <= negligible || ctx.Err() == nil && fails(shortened(math.MaxInt64)) {
		return 0
	}
	for by := time.Duration(2); ctx.Err() == nil && fails(shortened(by)); by *= 2 {
		if sum /= 2; sum <= negligible {
			return 0
		}
	}
	return sum
}
