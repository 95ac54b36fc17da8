package history

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/text/plural"
)

// Linearizable stops the clients, and fails the test unless the history is linearizable: each
// operation must appear to take effect atomically between its call and its return.
//
// step is the sequential model: it returns the next state and the operation's result. The initial
// state is the zero S. key partitions the history into independent parts, such as the keys of a
// store, each with its own state. If key is nil, there is one part.
//
// step also gets states that the system never had. It may panic for them, as for a pop of an empty
// queue. If no ordering is valid without such a step, the test fails with that state and input.
//
// The search is exponential in the number of concurrent operations. If it needs more than one
// minute or about 1 GiB of memory, the test fails with "not checked": use more keys, fewer clients
// or fewer indeterminate writes. The test also fails if there is nothing to check: every read
// failed, or no result depends on a write. If an overloaded machine explains either, the test is skipped instead.
//
// A violation is reported as a few operations that have no valid ordering, regardless of the
// others.
func Linearizable[S, In, Out comparable](h *History[In, Out], key func(In) string, step func(S, In) (S, Out)) {
	h.t.Helper()
	linearizable(h, key, step, limits{time: time.Minute, memory: 1 << 30})
}

// limits bounds the time and memory that a check may use.
type limits struct {
	time   time.Duration
	memory int // bytes
}

func linearizable[S, In, Out comparable](h *History[In, Out], key func(In) string, step func(S, In) (S, Out), most limits) {
	h.t.Helper()
	h.Stop()
	began, all := time.Now(), h.withPending()
	model := check.Model[S, In, Out]{Key: key, Step: step}
	var r check.Result[In, Out]
	var starved bool
	decide := func() {
		starved = clients.Decide(h.t, most.time, func(ctx context.Context) { r = check.Linearizable(ctx, all, model, most.memory) })
	}
	if !guard(h.t, "Linearizable", "key", decide) {
		return
	}
	h.mu.Lock()
	doubted, doubt := h.doubted, h.doubt
	h.mu.Unlock()
	if r.Verdict == check.Invalid && doubt != nil {
		all.Ops = slices.Concat(all.Ops, doubted)
		if !guard(h.t, "Linearizable", "key", decide) {
			return
		}
		if r.Verdict != check.Invalid {
			failf(h.t, mistake, "history: Linearizable: not checked: %s", check.DoubtReason("not linearizable", len(doubted), doubt.Error()))
			return
		}
	}
	if u := r.Undefined; u != nil {
		what := fmt.Sprintf("the verdict depends on the state %.200s with the input %.200s, so step has to handle them, but it", fmt.Sprintf("%#v", u.State), fmt.Sprintf("%#v", u.In))
		if guard(h.t, "Linearizable", what, u.Repeat) {
			failf(h.t, mistake, "history: Linearizable: not checked: %s panicked, though not each time: step must be a pure function", what)
		}
		return
	}
	if !h.fail("Linearizable", r, starved, explainOrder) {
		note(h.t, began, fmt.Sprintf("linearizable: checked %s on %s", plural.Of(len(all.Ops), "operation"), plural.Of(r.Checked, "key")), all.Counts())
	}
}

// witnessLines is the maximum number of operations shown for a counterexample.
const witnessLines = 12

func explainOrder[In, Out comparable](w check.Witness[In, Out]) (string, []check.Op[In, Out]) {
	text := fmt.Sprintf("these %d operations have no valid ordering, regardless of the others", len(w.Ops))
	if len(w.Ops) == 1 {
		text = "no ordering of the other operations explains this result"
	} else if !w.Minimal {
		text += " (shrinking gave up, so some may be irrelevant: start from the last)"
	}
	text += ":"
	hidden := max(len(w.Ops)-witnessLines, 0)
	if hidden > 0 {
		text += fmt.Sprintf("\n  %s, then", plural.Of(hidden, "earlier operation"))
	}
	return "the history is not linearizable: " + text + list(w.Ops[hidden:]), w.Ops[hidden:]
}
