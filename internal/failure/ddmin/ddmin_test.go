package ddmin

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"
)

func numbers(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	return all
}

func TestFindsExactlyWhatIsNeeded(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		all := numbers(r.IntN(500))
		needed := slices.DeleteFunc(slices.Clone(all), func(int) bool { return r.IntN(len(all)) > 1 })
		calls, empty := 0, 0
		got, isMinimal := Minimize(t.Context(), all, func(some []int) bool {
			if calls++; len(some) == 0 {
				empty++
			}
			return !slices.ContainsFunc(needed, func(n int) bool { return !slices.Contains(some, n) })
		})
		if !slices.Equal(got, needed) || !isMinimal || calls > 10+25*len(needed) || empty > 1 {
			t.Errorf("seed %d: got %v (minimal: %t) after %d calls, %d of them with no item; want %v", seed, got, isMinimal, calls, empty, needed)
		}
	}
}

// An item may become needless only after a later one has gone.
func TestResultIsMinimalForAnyPredicate(t *testing.T) {
	fails := func(some []int) bool {
		return slices.Contains(some, 1) && slices.Contains(some, 3) && (slices.Contains(some, 0) || !slices.Contains(some, 2))
	}
	if got, isMinimal := Minimize(t.Context(), numbers(4), fails); !slices.Equal(got, []int{1, 3}) || !isMinimal {
		t.Errorf("got %v (minimal: %t), want [1 3]", got, isMinimal)
	}
}

func TestInterruptedResultStillFails(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	calls := 0
	got, isMinimal := Minimize(ctx, numbers(100), func(some []int) bool {
		if calls++; calls == 3 {
			cancel()
		}
		return slices.Contains(some, 70)
	})
	if !slices.Contains(got, 70) || isMinimal || calls != 3 {
		t.Errorf("got %v (minimal: %t) after %d calls", got, isMinimal, calls)
	}
}
