package check

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
)

// Searches start with firstBudget bytes, and are repeated with budgetGrowth times as much memory.
const (
	firstBudget  = 2 << 20
	budgetGrowth = 8
)

// Linearizable checks that each operation could have taken effect at one instant between its call
// and its answer (Herlihy and Wing, 1990). Checked counts keys.
//
// It gives up when ctx ends, or when one key needs more than about memory bytes. That limit also
// holds for all concurrent searches together, and does not depend on the number of processors.
//
// An order in which the model panics is not valid. If no other order is, the verdict is Unknown, and
// Undefined is set. If the model exits its goroutine, as t.Fatal does, so does Linearizable.
func Linearizable[S, In, Out comparable](ctx context.Context, h History[In, Out], m Model[S, In, Out], memory int) Result[In, Out] {
	keys, parts := h.split(m.Key)
	open := make([]*problem[S, In, Out], len(keys))
	for i, k := range keys {
		slices.SortStableFunc(parts[k], func(a, b Op[In, Out]) int { return cmp.Compare(a.Call, b.Call) })
		open[i] = &problem[S, In, Out]{Model: m, key: k, ops: parts[k]}
	}

	// All keys get a small budget first, so that a hard key cannot hide a violation in an easy one.
	r := Result[In, Out]{Checked: len(keys)}
	for budget := min(firstBudget, memory); len(open) > 0; budget = min(budget*budgetGrowth, memory) {
		var wg sync.WaitGroup
		var finished atomic.Int64
		slots := make(chan struct{}, max(1, min(runtime.GOMAXPROCS(0), memory/max(budget, 1))))
		for _, p := range open {
			slots <- struct{}{}
			wg.Go(func() {
				defer func() { <-slots }()
				if p.verdict = p.solve(ctx, budget); p.verdict == Unknown && p.needsUnseen {
					p.verdict = p.refuteLocally(ctx, budget)
				}
				finished.Add(1)
			})
		}
		wg.Wait()
		if int(finished.Load()) < len(open) {
			runtime.Goexit()
		}
		for _, p := range open {
			switch {
			case p.verdict != Invalid:
			case len(r.Witnesses) == maxWitnesses:
				r.More++
			default:
				r.Verdict, r.Witnesses = Invalid, append(r.Witnesses, p.witness(ctx, budget, memory))
			}
		}
		if r.Verdict == Invalid {
			return r
		}
		open = slices.DeleteFunc(open, func(p *problem[S, In, Out]) bool { return p.verdict == Valid })
		for _, p := range open {
			if p.blocker != nil {
				r.Reason, r.Undefined = "the model panicked", p.blocker
				return r
			}
		}
		if len(open) > 0 && (budget == memory || ctx.Err() != nil) {
			limit := fmt.Sprintf("with %d MiB of memory", memory>>20)
			if ctx.Err() != nil {
				limit = fmt.Sprint("within ", context.Cause(ctx))
			}
			if m.Key != nil {
				limit += fmt.Sprintf(" (key %q; %d of %d keys are undecided)", open[0].key, len(open), len(keys))
			}
			r.Reason = fmt.Sprintf("a linearization of %d operations was neither found nor ruled out %s: use more keys, fewer clients, or fewer unanswered writes", len(open[0].ops), limit)
			return r
		}
	}

	var zero Out
	switch c := h.Counts(); {
	case c.Reads+c.Writes == 0:
		r.Reason = nothing("no operation got a response")
	case c.allReadsFailed():
		r.Reason = nothing("every read failed")
	case slices.ContainsFunc(keys, func(k string) bool { return m.observes(parts[k]) }):
		r.Verdict = Valid
	case c.allWritesFailed():
		r.Reason = nothing("no write was acknowledged or observed")
	case c.Writes == 0 && slices.ContainsFunc(h.Ops, func(o Op[In, Out]) bool { return o.Known && o.Out != zero }):
		r.Verdict = Valid // a read-only test of preloaded data that the model includes
	default:
		r.Reason = nothing("no result depends on a write")
	}
	return r
}

// observes reports whether any answer says something about a write. ops are in order of call.
func (m Model[S, In, Out]) observes(ops []Op[In, Out]) bool {
	written := slices.IndexFunc(ops, func(o Op[In, Out]) bool {
		next, _, defined := m.try(m.Init, o.In)
		return o.Known && defined && next != m.Init
	})
	return slices.ContainsFunc(ops, func(o Op[In, Out]) bool {
		if !o.Known {
			return false
		}
		if !o.Write && written >= 0 && o.Return >= ops[written].Call {
			return true
		}
		// The first acquisition of a lock or a permit gets the same result as in the initial state. But
		// repeating it would eventually give another result, so the result does depend on writes.
		const repeats = 64
		state := m.Init
		for range repeats {
			next, out, defined := m.try(state, o.In)
			if !defined { // it was defined in the state that the history gave it
				return true
			}
			if out != o.Out || next == state {
				return out != o.Out
			}
			state = next
		}
		return false
	})
}

// A problem is the operations of one key, and what earlier searches found out about them.
type problem[S, In, Out comparable] struct {
	Model[S, In, Out]
	key     string
	ops     []Op[In, Out] // in order of call
	verdict Verdict

	needsUnseen bool  // there is no order without the unseen writes
	tooFew      int   // there is also no order with only this many guesses
	culprits    []int // answers that refuteLocally proved contradictory

	blocker *Undefined // why the full search has ended without a verdict, if the model is the reason
}

// solve runs searches of at most budget bytes each. Two restricted searches can find an order when
// the full search gets lost among unanswered writes. If they find no order, that proves nothing.
func (p *problem[S, In, Out]) solve(ctx context.Context, budget int) Verdict {
	if !p.needsUnseen {
		if likely := p.withoutUnseen(ctx, p.ops); len(likely) < len(p.ops) {
			v := p.search(ctx, likely, unlimited, budget)
			if v == Valid {
				return Valid
			}
			p.needsUnseen = v == Invalid
		}
	}
	if v, blocker := p.searchPartial(ctx, p.ops, unlimited, budget); v != Unknown || blocker != nil {
		p.blocker = blocker
		return v
	}
	for unanswered := (History[In, Out]{Ops: p.ops}).Counts().UnansweredWrites; p.tooFew+1 < unanswered; p.tooFew++ {
		if v, blocker := p.searchPartial(ctx, p.ops, p.tooFew+1, budget); v != Invalid && blocker == nil {
			return v
		}
	}
	return Unknown
}

// withoutUnseen omits the unanswered writes that probably never happened. A write is omitted if no
// result matches the state that this write alone would produce.
func (m Model[S, In, Out]) withoutUnseen(ctx context.Context, ops []Op[In, Out]) []Op[In, Out] {
	var telling []Op[In, Out]
	for _, o := range ops {
		if _, initial, defined := m.try(m.Init, o.In); o.Known && (!defined || o.Out != initial) {
			telling = append(telling, o)
		}
	}
	return slices.DeleteFunc(slices.Clone(ops), func(w Op[In, Out]) bool {
		if w.Known || ctx.Err() != nil {
			return false
		}
		after, _, defined := m.try(m.Init, w.In)
		return defined && !slices.ContainsFunc(telling, func(o Op[In, Out]) bool {
			if o.Return < w.Call {
				return false
			}
			_, out, defined := m.try(after, o.In)
			return defined && out == o.Out
		})
	})
}
