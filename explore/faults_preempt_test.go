package explore

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/faultplan"
)

func TestOnlyGoroutinesThatClientsOvertakeStayParked(t *testing.T) {
	t.Parallel()
	step := faultplan.Step{
		Sites: []string{"a", "lock", "b", "idle", "c", "d"}, Rounds: 6, Args: fault.Args{Goroutines: 3},
		Until: faultplan.Event{Answers: 1}, For: faultplan.Duration(2 * time.Second),
	}
	var mu sync.Mutex
	var parked, events []string
	park := func(op fault.Op) (func(), bool) {
		mu.Lock()
		defer mu.Unlock()
		site := op.Sites[0]
		if site == "idle" {
			return func() {}, false
		}
		parked, events = append(parked, site), append(events, "+"+site)
		return sync.OnceFunc(func() {
			mu.Lock()
			defer mu.Unlock()
			parked, events = slices.DeleteFunc(parked, func(s string) bool { return s == site }), append(events, "-"+site)
		}), true
	}
	runTrial(t.Context(), t, spec{name: "trial", discard: true}, func(t *T) {
		go func() {
			for ticks := time.Tick(time.Millisecond); t.Context().Err() == nil; <-ticks {
				mu.Lock()
				t.scope.Tally.Operation(!slices.Contains(parked, "lock"))
				mu.Unlock()
			}
		}()
		(&executor{t: t, ctx: t.Context()}).takeTurns(step, fault.Op{}, park)
	})
	if want := []string{"+a", "+lock", "-lock", "+b", "-a", "+c", "-b", "+d", "-d", "-c"}; !slices.Equal(events, want) {
		t.Errorf("got %v, want %v", events, want)
	}
}
