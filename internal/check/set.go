package check

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/text/plural"
)

// The anomalies of sets.
const (
	lostElement        = "lost element"
	resurrectedElement = "resurrected element"
	unwrittenElement   = "never-written element"
	duplicateElement   = "duplicate element"
)

// Set checks sets that only grow, by steps Add and ReadList. No read may have an element that was
// not added. Each successful Final read must have every element that was acknowledged before it
// began; other reads may be stale.
func Set(ctx context.Context, l *oplog.Log) Conclusion {
	var c Conclusion
	found := make(findings)
	adds, finals, required := 0, 0, 0
	for _, steps := range byKey(l) {
		type element struct {
			origin
			read, times int // the number of the last read that contained it, from 1, and how often it appeared there
			reported    bool
			required    bool // some final read must contain it
		}
		elements := make(map[oplog.Value]*element)
		var added []*element
		var reads []access
		for _, a := range steps {
			if a.Func == oplog.Add {
				if elements[a.Value] == nil {
					elements[a.Value] = new(element)
					added = append(added, elements[a.Value])
				}
				elements[a.Value].attempt(a)
			} else if a.Outcome == oplog.OK {
				reads = append(reads, a)
			}
		}
		report := func(e *element, name string, prove func() oplog.Anomaly) {
			if !e.reported { // counts are of elements, not of reads
				found.add(name, prove)
			}
			e.reported = true
		}
		for i, r := range reads {
			if ctx.Err() != nil {
				return stopped(ctx)
			}
			for _, v := range r.List {
				e := elements[v]
				if e == nil {
					e = new(element)
					elements[v] = e
				}
				if e.read != i+1 {
					e.read, e.times = i+1, 0
				}
				e.times++
				switch prove, refused := e.unfounded(l, r, v, "add"); {
				case refused:
					report(e, resurrectedElement, prove)
				case prove != nil:
					report(e, unwrittenElement, prove)
				case e.times > e.possible:
					report(e, duplicateElement, func() oplog.Anomaly {
						return oplog.Anomaly{
							Summary: fmt.Sprintf("one read contains %s more times than it was added", l.Show(v)),
							Ops:     []int{e.first.index, r.index}, Why: []string{fmt.Sprintf("the next one contains %s at least %d times", l.Show(v), e.times)},
						}
					})
				}
			}
			if !r.Final {
				continue
			}
			finals++
			before, after := neighbors(reads, i)
			for _, e := range added {
				v, due := e.first.Value, e.acked.Op != nil && e.acked.Return < r.Call
				if due && !e.required {
					e.required, required = true, required+1
				}
				switch {
				case e.read == i+1:
				case before.has[v] && after.has[v]:
					report(e, resurrectedElement, func() oplog.Anomaly {
						return oplog.Anomaly{
							Summary: fmt.Sprintf("%s was missing from a final read, then reappeared", l.Show(v)),
							Ops:     []int{before.index, r.index, after.index},
							Why:     []string{"it has " + l.Show(v) + ", and " + returnedBefore, "it lacks " + l.Show(v) + ", and returned before the next one began, which has it"},
						}
					})
				case due:
					report(e, lostElement, func() oplog.Anomaly {
						return oplog.Anomaly{
							Summary: fmt.Sprintf("%s was added and acknowledged, but is missing from a final read of %s", l.Show(v), plural.Of(len(r.List), "element")),
							Ops:     []int{e.acked.index, r.index}, Why: []string{returnedBefore},
						}
					})
				}
			}
		}
		for _, e := range added {
			if e.acked.Op != nil {
				adds++
			}
		}
		if !slices.ContainsFunc(reads, func(r access) bool { return r.Final }) {
			c.Reason = cmp.Or(c.Reason, fmt.Sprintf("no final read%s succeeded, so data loss would go undetected", ofKey(l, steps[0].Key)))
		}
	}
	c.Checked = fmt.Sprintf("%s, %s, %s", plural.Of(len(l.Ops), "operation"), plural.Of(adds, "acknowledged element"), plural.Of(finals, "final read"))
	if finals > 0 && required < adds {
		c.Checked += fmt.Sprintf(" (too early for %d of them)", adds-required)
	}
	switch {
	case c.Reason != "":
	case required == 0:
		c.Reason = nothing("no add was acknowledged before a final read")
	default:
		c.Verdict = Valid
	}
	return found.conclude(c, lostElement, resurrectedElement, unwrittenElement, duplicateElement)
}

// A snapshot is the elements of a read.
type snapshot struct {
	index int
	has   map[oplog.Value]bool
}

// neighbors returns the reads of the same client and node just before and after reads[i], if there
// are both. Other clients' reads prove nothing, because their replica may lag.
func neighbors(reads []access, i int) (before, after snapshot) {
	r := reads[i]
	find := func(step int) int {
		for j := i + step; j >= 0 && j < len(reads); j += step {
			if o := reads[j]; o.Client == r.Client && o.Node == r.Node && (o.Return < r.Call || r.Return < o.Call) {
				return j
			}
		}
		return -1
	}
	take := func(a access) snapshot {
		s := snapshot{a.index, make(map[oplog.Value]bool, len(a.List))}
		for _, v := range a.List {
			s.has[v] = true
		}
		return s
	}
	if b, a := find(-1), find(1); b >= 0 && a >= 0 {
		return take(reads[b]), take(reads[a])
	}
	return before, after
}
