package history

import (
	"cmp"
	"fmt"
	"time"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/text/plural"
)

// Kept checks durability: it fails the test unless the function there returns true for every
// acknowledged write. No write may undo another, so give each its own key, for example. Call
// [History.Stop] before reading the data back. If no write was acknowledged, there is nothing to
// check and the test fails.
func Kept[In, Out comparable](h *History[In, Out], there func(In) bool) {
	h.t.Helper()
	if h.running() {
		failf(h.t, mistake, "history: Kept: clients are still writing: call Stop before reading the data back")
		return
	}
	began, all := time.Now(), h.snapshot()
	var r check.Result[In, Out]
	if !guard(h.t, "Kept", "the function there", func() { r = check.Durable(all, there) }) {
		return
	}
	explain := func(w check.Witness[In, Out]) (string, []check.Op[In, Out]) {
		shown := w.Ops[:min(len(w.Ops), shownMost)]
		text := fmt.Sprintf("%d of %s were acknowledged but lost:%s", len(w.Ops), plural.Of(r.Checked, "write"), list(shown))
		if more := len(w.Ops) - len(shown); more > 0 {
			text += fmt.Sprintf("\n  and %d more", more)
		}
		return text, shown
	}
	if !h.fail("Kept", r, false, explain) {
		note(h.t, began, "durable: checked "+plural.Of(r.Checked, "write"), all.Counts())
	}
}

// InOrder checks monotonicity: it fails the test if an operation sees an older version than one
// that completed before it began. version returns a result's version, such as a revision. key
// partitions the history into parts with independent versions, for example by the node queried. If
// key is nil, there is one part.
//
// The test also fails if there is nothing to check: no operation follows another in its part, every
// read failed, no write had an effect, or all versions are zero.
func InOrder[In, Out comparable, V cmp.Ordered](h *History[In, Out], key func(In) string, version func(Out) V) {
	h.t.Helper()
	began, all := time.Now(), h.snapshot()
	var r check.Result[In, Out]
	if !guard(h.t, "InOrder", "key or version", func() { r = check.Monotonic(all, key, version) }) {
		return
	}
	explain := func(w check.Witness[In, Out]) (string, []check.Op[In, Out]) {
		return fmt.Sprintf("the version went backwards, from %v to %v:%s", version(w.Ops[0].Out), version(w.Ops[1].Out), list(w.Ops)), w.Ops
	}
	if !h.fail("InOrder", r, false, explain) {
		note(h.t, began, "monotonic: checked "+plural.Of(r.Checked, "answer")+" against earlier ones", all.Counts())
	}
}
