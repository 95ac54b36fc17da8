package check

import (
	"cmp"
	"reflect"
	"slices"
)

// Durable checks that every acknowledged write is present. Checked counts those writes, and the
// single witness lists all lost writes.
func Durable[In, Out comparable](h History[In, Out], present func(In) bool) (r Result[In, Out]) {
	var lost []Op[In, Out]
	for _, o := range h.Ops {
		if o.Write && o.Known {
			r.Checked++
			if !present(o.In) {
				lost = append(lost, o)
			}
		}
	}
	switch {
	case r.Checked == 0:
		r.Reason = nothing("no write was acknowledged")
	case len(lost) > 0:
		r.Verdict, r.Witnesses = Invalid, []Witness[In, Out]{{Ops: lost, Minimal: len(lost) == 1}}
	default:
		r.Verdict = Valid
	}
	return r
}

// Monotonic checks that no answer has an older version than an answer for the same key that was
// given before its call. key may be nil. Checked counts the answers that have such a predecessor. A
// witness is the newer answer, then the older one.
func Monotonic[In, Out comparable, V cmp.Ordered](h History[In, Out], key func(In) string, version func(Out) V) (r Result[In, Out]) {
	var zero V
	advanced, versioned := false, false
	keys, parts := h.split(key)
	for _, k := range keys {
		answered := slices.DeleteFunc(parts[k], func(o Op[In, Out]) bool { return !o.Known })
		slices.SortFunc(answered, func(a, b Op[In, Out]) int { return cmp.Compare(a.Return, b.Return) })
		called := slices.SortedFunc(slices.Values(answered), func(a, b Op[In, Out]) int { return cmp.Compare(a.Call, b.Call) })
		newest, next := -1, 0
		for _, o := range called {
			for ; next < len(answered) && answered[next].Return < o.Call; next++ {
				if newest < 0 || version(answered[next].Out) > version(answered[newest].Out) {
					newest = next
				}
			}
			if newest < 0 {
				continue
			}
			r.Checked++
			before, now := version(answered[newest].Out), version(o.Out)
			advanced, versioned = advanced || now > before, versioned || now != zero
			if now < before {
				r.Witnesses = append(r.Witnesses, Witness[In, Out]{Key: k, Ops: []Op[In, Out]{answered[newest], o}, Minimal: true})
				break
			}
		}
	}
	switch c := h.Counts(); {
	case len(r.Witnesses) > 0:
		shown := min(len(r.Witnesses), maxWitnesses)
		r.Verdict, r.Witnesses, r.More = Invalid, r.Witnesses[:shown], len(r.Witnesses)-shown
	case c.Reads+c.Writes == 0:
		r.Reason = nothing("no operation got a response")
	case c.allReadsFailed():
		r.Reason = nothing("every read failed")
	case r.Checked == 0:
		r.Reason = nothing("no completed operation follows another on the same key")
	case !advanced && c.allWritesFailed():
		r.Reason = nothing("no write was acknowledged or observed")
	case !advanced && !versioned:
		r.Reason = nothing("every version is the zero value")
	default:
		r.Verdict = Valid
	}
	return r
}

// A Replica is one node's applied position, and its state at that position.
type Replica[At, State comparable] struct {
	At    At
	State State
}

// Converged checks that replicas at the same position have the same state. The verdict is Unknown,
// with a reason, while their positions differ.
func Converged[At, State comparable](replicas []Replica[At, State]) (_ Verdict, reason string) {
	switch {
	case len(replicas) < 2:
		return Unknown, nothing("there are fewer than two nodes")
	case slices.ContainsFunc(replicas, func(r Replica[At, State]) bool { return r.At != replicas[0].At }):
		return Unknown, "nodes were not at the same position"
	case slices.ContainsFunc(replicas, func(r Replica[At, State]) bool { return r.State != replicas[0].State }):
		return Invalid, ""
	case replicas[0] == Replica[At, State]{} && reflect.TypeFor[At]().Size() > 0:
		return Unknown, "there is nothing to check: no node reported a position or a state"
	}
	return Valid, ""
}
