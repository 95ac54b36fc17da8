package shrink

import (
	"context"
	"slices"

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
