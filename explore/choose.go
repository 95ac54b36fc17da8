package explore

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"sync"

	"github.com/distkit/dist/internal/fault/faultplan"
)

// Choose returns one of the values, drawn by the trial's seed. Use it to vary the configuration:
//
//	c := dist.Require(t, dist.Args(explore.Choose(t, "-snapshot-every=20", "-snapshot-every=2000")))
//
// A plan saves the choices in the order of the calls, each as [fmt.Sprint] prints it, so call Choose on
// the trial's goroutine, and not depending on timing. Values may be added and reordered later. A saved
// plan fails the test if its value is no longer offered, or if the number of calls has changed.
func Choose[V any](t *T, values ...V) V {
	t.Helper()
	if len(values) == 0 {
		t.refuse("explore.Choose: nothing to choose from: pass at least one value")
	}
	texts := make([]string, len(values))
	for i, v := range values {
		texts[i] = choiceText(v)
	}
	return values[t.choose(texts)]
}

// choose returns the index of the next choice.
func (t *T) choose(offered []string) int {
	t.mu.Lock()
	call := t.chosen
	t.chosen++
	if !t.spec.replay {
		// Each call has its own stream, so that what Faults draws does not depend on the choices.
		i := rand.New(rand.NewPCG(t.spec.plan.Seed, uint64(call)+1)).IntN(len(offered))
		t.out.plan.Choices = append(t.out.plan.Choices, faultplan.Choice{Index: i, Value: offered[i]})
		t.mu.Unlock()
		return i
	}
	t.mu.Unlock()

	if call >= len(t.spec.plan.Choices) {
		t.misfit("choice %d is missing: the test calls Choose with %q", call+1, offered)
	}
	saved := t.spec.plan.Choices[call]
	if i := saved.Index; i >= 0 && i < len(offered) && offered[i] == saved.Value {
		return i // several values may have this text
	}
	i := slices.Index(offered, saved.Value)
	if i < 0 {
		t.misfit("choice %d is %q, but Choose offers only %q", call+1, saved.Value, offered)
	}
	return i
}

var address = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`0x[0-9a-f]{5,}`) })

// choiceText returns a value's text, without the addresses of functions and pointers: they differ between runs.
func choiceText(v any) string {
	if reflect.ValueOf(v).Kind() == reflect.String {
		return fmt.Sprint(v)
	}
	return address().ReplaceAllString(fmt.Sprint(v), "0x…")
}
