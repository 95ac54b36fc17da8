package check

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
)

// findings keeps the first anomaly of each kind, and counts the others.
type findings map[string]*oplog.Anomaly

// add counts an anomaly. It calls prove only for the first of its kind, as there may be millions.
func (f findings) add(name string, prove func() oplog.Anomaly) {
	if f[name] == nil {
		f[name] = new(prove())
		f[name].Name = name
	}
	f[name].Count++
}

// conclude makes c Invalid if any anomaly was found. kinds lists all anomaly names, the most severe first.
func (f findings) conclude(c Conclusion, kinds ...string) Conclusion {
	for _, name := range kinds {
		if f[name] != nil {
			c.Verdict, c.Reason, c.Vacuous, c.Anomalies = Invalid, "", false, append(c.Anomalies, *f[name])
		}
	}
	return c
}

// An access is a step, with the operation that it belongs to.
type access struct {
	*oplog.Op
	*oplog.Step
	index int // the index of Op in the log
}

// byKey returns the steps of each key in order of call, and the keys in order of their first call.
func byKey(l *oplog.Log) (keys [][]access) {
	order := make([]int, len(l.Ops))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Or(cmp.Compare(l.Ops[a].Call, l.Ops[b].Call), a-b) })
	place := make(map[oplog.Value]int)
	for _, i := range order {
		o := &l.Ops[i]
		for j := range o.Steps {
			k, ok := place[o.Steps[j].Key]
			if !ok {
				k, keys = len(keys), append(keys, nil)
				place[o.Steps[j].Key] = k
			}
			keys[k] = append(keys[k], access{o, &o.Steps[j], i})
		}
	}
	return keys
}

// An origin summarizes the attempts to add or enqueue one value.
type origin struct {
	earliest access // the first attempt
	first    access // the first attempt that was not refused, or else the first attempt
	acked    access // the first attempt to be acknowledged; zero if none was
	possible int    // the number of attempts that were not refused
}

func (o *origin) attempt(a access) {
	o.earliest = cmp.Or(o.earliest, a)
	if o.first.Op == nil || o.possible == 0 && a.Outcome != oplog.Failed {
		o.first = a
	}
	if a.Outcome != oplog.Failed {
		o.possible++
	}
	if a.Outcome == oplog.OK && (o.acked.Op == nil || a.Return < o.acked.Return) {
		o.acked = a
	}
}

// unfounded returns a proof that the operation seen cannot have returned v, whose origin is o, or nil if it can
// have. verb names the operation that stores values, such as "add". refused is true if attempts to store v had begun when
// seen returned, but all were reported as failed. An attempt that began later cannot be where v came from.
func (o *origin) unfounded(l *oplog.Log, seen access, v oplog.Value, verb string) (prove func() oplog.Anomaly, refused bool) {
	switch {
	case o.first.Op == nil:
		return func() oplog.Anomaly {
			return oplog.Anomaly{Summary: fmt.Sprintf("%s was observed, but no operation tried to %s it", l.Show(v), verb), Ops: []int{seen.index}}
		}, false
	case o.possible > 0 && o.first.Call <= seen.Return:
		return nil, false
	case o.earliest.Call <= seen.Return:
		return func() oplog.Anomaly {
			attempts := "every attempt"
			if o.possible > 0 {
				attempts = "until then every attempt"
			}
			return oplog.Anomaly{
				Summary: fmt.Sprintf("%s was observed, but %s to %s it was reported as failed", l.Show(v), attempts, verb),
				Ops:     []int{o.earliest.index, seen.index}, Why: []string{"it failed, yet the next one observed " + l.Show(v)},
			}
		}, true
	case o.possible == 0:
		return func() oplog.Anomaly {
			return oplog.Anomaly{Summary: fmt.Sprintf("%s was observed before any operation tried to %s it", l.Show(v), verb), Ops: []int{seen.index}}
		}, false
	}
	return func() oplog.Anomaly {
		return oplog.Anomaly{
			Summary: fmt.Sprintf("%s was observed before any operation that could have succeeded tried to %s it", l.Show(v), verb),
			Ops:     []int{seen.index, o.first.index}, Why: []string{returnedBefore},
		}
	}, false
}

const returnedBefore = "it returned before the next one began"

// ofKey returns " of key 3", or "" if the workload has one object.
func ofKey(l *oplog.Log, key oplog.Value) string {
	if key == oplog.Nil {
		return ""
	}
	return " of key " + l.Show(key)
}

// stopped returns the conclusion of a check whose context is done.
func stopped(ctx context.Context) Conclusion {
	return Conclusion{Reason: fmt.Sprint("the check was stopped: ", context.Cause(ctx))}
}

// inOrder returns an anomaly whose proof is ops, sorted by call time. It omits negative and repeated indexes.
func inOrder(l *oplog.Log, summary string, ops ...int) oplog.Anomaly {
	ops = slices.DeleteFunc(ops, func(i int) bool { return i < 0 })
	slices.SortFunc(ops, func(a, b int) int { return cmp.Or(cmp.Compare(l.Ops[a].Call, l.Ops[b].Call), a-b) })
	return oplog.Anomaly{Summary: summary, Ops: slices.Compact(ops)}
}

// never is later than any time in a history.
const never = time.Duration(math.MaxInt64)
