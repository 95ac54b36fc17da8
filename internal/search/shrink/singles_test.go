package shrink

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist/internal/search/vary"
)

func numberedYields(n int) (yields []vary.Single) {
	for i := range n {
		yields = append(yields, vary.Single{Offer: i + 1, Turns: 1})
	}
	return yields
}

func TestSinglesFindsExactlyWhatIsNeeded(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		all := numberedYields(1 + r.IntN(500))
		needed := slices.DeleteFunc(slices.Clone(all), func(vary.Single) bool { return r.IntN(len(all)) > 1 })
		tries := 0
		got, isMinimal := Singles(t.Context(), all, func(some []vary.Single) bool {
			tries++
			return !slices.ContainsFunc(needed, func(y vary.Single) bool { return !slices.Contains(some, y) })
		})
		if !slices.Equal(got, needed) || !isMinimal || tries > 10+25*len(needed) {
			t.Errorf("seed %d: got %v (minimal: %t) of %d after %d tries, want %v", seed, got, isMinimal, len(all), tries, needed)
		}
	}
}

func TestInterruptedSinglesStillFail(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	all, tries := numberedYields(100), 0
	fails := func(some []vary.Single) bool { return slices.Contains(some, all[70]) && slices.Contains(some, all[90]) }
	got, isMinimal := Singles(ctx, all, func(some []vary.Single) bool {
		if tries++; tries == 8 {
			cancel()
		}
		return fails(some)
	})
	if !fails(got) || isMinimal || tries != 8 {
		t.Errorf("got %v (minimal: %t) after %d tries", got, isMinimal, tries)
	}
}

func TestStallsGetAsShortAsTheFailureAllows(t *testing.T) {
	pauses := func(lengths ...time.Duration) (yields []vary.Single) {
		for _, length := range lengths {
			yields = append(yields, vary.Single{Pause: length * time.Millisecond})
		}
		return yields
	}
	got := Stalls(t.Context(), pauses(256, 4, 64), func(some []vary.Single) bool { return some[0].Pause > 20*time.Millisecond })
	if want := pauses(32, 4, 8); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestDelay(t *testing.T) {
	yields := []vary.Single{{Site: 1, Pause: 4 * time.Millisecond}, {Site: 2, Turns: 8}, {Site: 3, Pause: 4 * time.Millisecond}}
	for needed, want := range map[time.Duration]time.Duration{0: 0, time.Microsecond: 0, 1500 * time.Microsecond: 2 * time.Millisecond, 5 * time.Millisecond: 8 * time.Millisecond} {
		fails := func(some []vary.Single) bool { return some[0].Pause+some[2].Pause >= needed }
		if got := Delay(t.Context(), yields, fails); got != want {
			t.Errorf("a failure that needs %v: got %v, want %v", needed, got, want)
		}
	}
}
