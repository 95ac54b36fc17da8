package shrink

import (
	"context"
	"slices"

	"github.com/distkit/dist/internal/search/vary"
)

// Singles returns those of the yields of a failed trial that its failure needs, in their order. fails runs the trial with only some.
// isMinimal says that each one that is left is needed; it is false if ctx has ended before that was known.
//
// It is delta debugging (Zeller and Hildebrandt, 2002), after cutting off the yields that come too late to matter.
func Singles(ctx context.Context, yields []vary.Single, fails func([]vary.Single) bool) (needed []vary.Single, isMinimal bool) {
	for n := 0; n < len(yields) && ctx.Err() == nil; n = max(4*n, 1) {
		if fails(yields[:n]) {
			yields = yields[:n]
		}
	}
	for size := (len(yields) + 1) / 2; len(yields) > 1; size = (min(size, len(yields)) + 1) / 2 {
		before := len(yields)
		for start := 0; start < len(yields) && len(yields) > 1; {
			if ctx.Err() != nil {
				return yields, false
			}
			if rest := slices.Concat(yields[:start], yields[min(start+size, len(yields)):]); len(rest) > 0 && fails(rest) {
				yields = rest
			} else {
				start += size
			}
		}
		if size == 1 && len(yields) == before {
			break
		}
	}
	return yields, ctx.Err() == nil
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
