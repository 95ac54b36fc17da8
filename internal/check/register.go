package check

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/text/plural"
)

// The anomalies of registers.
const (
	neverWritten    = "value never written"
	refusedWrite    = "read of a refused write"
	staleRead       = "stale read"
	notLinearizable = "not linearizable"
)

// Register checks that the registers of l are linearizable. Each operation has one step: Read,
// Write, CAS or CASMiss. ctx and memory limit the search as for Linearizable.
func Register(ctx context.Context, l *oplog.Log, memory int) Conclusion {
	keys, found := byKey(l), make(findings)
	var h History[registerCall, oplog.Value]
	answered := 0
	for _, steps := range keys {
		refuteReads(l, steps, found)
		for _, a := range steps {
			// The search does not use Client, so it stores the operation's index in l, to map a witness back to
			// l. Values are relative to the initial value, because Linearizable treats zero as "nothing was
			// observed".
			value, old := a.Value-l.Initial, a.Old-l.Initial
			o := Op[registerCall, oplog.Value]{
				Client: a.index, In: registerCall{f: a.Func, key: a.Key, value: value},
				Write: a.Func != oplog.Read, Known: a.Outcome == oplog.OK, Call: a.Call, Return: a.Return,
			}
			switch a.Func {
			case oplog.Read:
				o.In.value, o.Out = 0, value
			case oplog.CAS:
				o.In.old, o.Out = old, swapped
			case oplog.CASMiss:
				o.In.f, o.In.old = oplog.CAS, old
			}
			switch {
			case o.Known:
				h.Ops, answered = append(h.Ops, o), answered+1
			case !o.Write:
				h.FailedReads++
			case a.Outcome == oplog.Failed:
				h.RefusedWrites++
			default:
				h.Ops = append(h.Ops, o)
			}
		}
	}
	c := Conclusion{Checked: fmt.Sprintf("%s on %s, %d of them successful", plural.Of(len(l.Ops), "operation"), plural.Of(len(keys), "key"), answered)}
	if len(found) > 0 {
		return found.conclude(c, neverWritten, refusedWrite, staleRead)
	}

	m := Model[oplog.Value, registerCall, oplog.Value]{Step: stepRegister}
	if len(keys) > 1 {
		m.Key = func(in registerCall) string { return l.Symbols.Text(in.key) }
	}
	r := Linearizable(ctx, h, m, memory)
	c.Verdict, c.Reason, c.Vacuous = r.Verdict, r.Reason, strings.HasSuffix(r.Reason, nothingToCheck)
	if r.Verdict == Invalid {
		ops := slices.MinFunc(r.Witnesses, func(a, b Witness[registerCall, oplog.Value]) int { return len(a.Ops) - len(b.Ops) }).Ops
		a := oplog.Anomaly{
			Name: notLinearizable, Count: len(r.Witnesses) + r.More,
			Summary: fmt.Sprintf("no ordering of these operations%s explains their results, regardless of the others (the initial value is %s)", ofKey(l, ops[0].In.key), l.Show(l.Initial)),
		}
		for i, o := range ops {
			if a.Ops = append(a.Ops, o.Client); i > 0 && ops[i-1].Return < o.Call {
				a.Why = append(a.Why, returnedBefore)
			} else if i > 0 {
				a.Why = append(a.Why, "") // they are concurrent
			}
		}
		c.Anomalies = []oplog.Anomaly{a}
	}
	return c
}

type registerCall struct {
	f               oplog.Func
	key, value, old oplog.Value
}

// swapped is the answer to a CAS that has succeeded. Other writes are answered with 0.
const swapped oplog.Value = 1

func stepRegister(state oplog.Value, in registerCall) (next, out oplog.Value) {
	switch {
	case in.f == oplog.Read:
		return state, state
	case in.f == oplog.Write:
		return in.value, 0
	case state == in.old:
		return in.value, swapped
	}
	return state, 0
}

// refuteReads finds the violations of one register that need no search, and that have a more
// specific name. A successful CAS counts as a read of the value that it expected.
func refuteReads(l *oplog.Log, steps []access, found findings) {
	type writes struct {
		origin
		calls []time.Duration // the call times of the writes that were not refused, ascending
		last  []access        // last[i]: which of the first i+1 writes can have taken effect latest
	}
	end := func(a access) time.Duration {
		if a.Outcome == oplog.OK {
			return a.Return
		}
		return math.MaxInt64
	}
	written := make(map[oplog.Value]writes)
	var proofs []access // each shows that the register had its Value at some time during the operation
	for _, a := range steps {
		if a.Outcome == oplog.OK && a.Func == oplog.CASMiss {
			continue
		} else if a.Outcome == oplog.OK {
			proofs = append(proofs, a)
		}
		if a.Func != oplog.Read {
			w := written[a.Value]
			if w.attempt(a); a.Outcome != oplog.Failed {
				w.calls, w.last = append(w.calls, a.Call), append(w.last, a)
				if n := len(w.last); n > 1 && end(w.last[n-2]) > end(a) {
					w.last[n-1] = w.last[n-2]
				}
			}
			written[a.Value] = w
		}
	}

	// Among the proofs that have returned, newest was called last, and other is the last with a
	// different value.
	var newest, other access
	returned := slices.SortedStableFunc(slices.Values(proofs), func(a, b access) int { return cmp.Compare(a.Return, b.Return) })
	for _, r := range proofs {
		for ; len(returned) > 0 && returned[0].Return < r.Call; returned = returned[1:] {
			switch p := returned[0]; {
			case newest.Op == nil || p.Call > newest.Call:
				if newest.Op != nil && newest.Value != p.Value {
					other = newest
				}
				newest = p
			case p.Value != newest.Value && (other.Op == nil || p.Call > other.Call):
				other = p
			}
		}
		v := r.Value
		if r.Func == oplog.Write {
			continue
		} else if r.Func == oplog.CAS {
			v = r.Old
		}
		w := written[v]
		if prove, refused := w.unfounded(l, r, v, "write"); prove != nil && v != l.Initial {
			if refused {
				found.add(refusedWrite, prove)
			} else {
				found.add(neverWritten, func() oplog.Anomaly {
					a := prove()
					a.Summary += ", and the initial value is " + l.Show(l.Initial)
					return a
				})
			}
			continue
		}
		newer := newest
		if newer.Op != nil && newer.Value == v {
			newer = other
		}
		n := sort.Search(len(w.calls), func(i int) bool { return w.calls[i] > r.Return })
		if newer.Op == nil || n > 0 && end(w.last[n-1]) >= newer.Call {
			continue
		}
		found.add(staleRead, func() oplog.Anomaly {
			a := oplog.Anomaly{
				Summary: fmt.Sprintf("the initial value %s was observed after %s had replaced it, and nothing wrote it again", l.Show(v), l.Show(newer.Value)),
				Ops:     []int{newer.index, r.index}, Why: []string{returnedBefore},
			}
			if n > 0 {
				a.Summary = strings.Replace(a.Summary, "initial ", "", 1)
				a.Ops, a.Why = append([]int{w.last[n-1].index}, a.Ops...), append(a.Why, returnedBefore)
			}
			return a
		})
	}
}
