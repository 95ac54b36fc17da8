// Package ddmin reduces the input of a failure by delta debugging (Zeller and Hildebrandt, "Simplifying and Isolating
// Failure-Inducing Input", 2002).
package ddmin

import (
	"context"
	"slices"
)

// Minimize returns those of the items that a failure needs, in their order. The failure occurs with all items, and fails reports
// whether it also occurs with only some. Minimize removes ever smaller chunks, the earlier ones first, so finding one item among n
// takes about 2·log n calls. It asks about no items at all only when a single one is left.
//
// isMinimal says that no single item of the result can be removed. It is false if ctx has ended before that was known.
func Minimize[T any](ctx context.Context, items []T, fails func(some []T) bool) (needed []T, isMinimal bool) {
	for size := (len(items) + 1) / 2; len(items) > 1; size = (min(size, len(items)) + 1) / 2 {
		before := len(items)
		for start := 0; start < len(items) && len(items) > 1; {
			if ctx.Err() != nil {
				return items, false
			}
			if rest := slices.Concat(items[:start], items[min(start+size, len(items)):]); len(rest) > 0 && fails(rest) {
				items = rest
			} else {
				start += size
			}
		}
		if size == 1 && len(items) == before {
			break
		}
	}
	if len(items) == 1 && ctx.Err() == nil && fails(nil) {
		items = nil
	}
	return items, ctx.Err() == nil
}
