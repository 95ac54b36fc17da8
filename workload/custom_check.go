package workload

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"reflect"
	"slices"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/cluster/session/protect"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/shellword"
)

func (g *custom[In, Out]) Check(ctx context.Context, l *oplog.Log) check.Conclusion {
	ops, indexes := g.history(l)
	reads := slices.DeleteFunc(slices.Clone(ops), func(o Operation[In, Out]) bool { return o.Write })
	c := check.Conclusion{Checked: fmt.Sprintf("%s and %s", plural.Of(len(ops)-len(reads), "write"), plural.Of(len(reads), "read"))}
	complete := slices.ContainsFunc(reads, func(o Operation[In, Out]) bool { return o.Final })
	varied := slices.ContainsFunc(reads, func(o Operation[In, Out]) bool { return !reflect.DeepEqual(o.Out, reads[0].Out) })

	var found []Anomaly
	var err error
	select {
	case err = <-protect.Go("Spec.Check", func() { found = g.spec.Check(ops) }):
	case <-ctx.Done():
		return check.Conclusion{Checked: c.Checked, Reason: "Spec.Check did not return in time: it has a minute, or less if -timeout is near"}
	}
	if err == nil {
		c.Anomalies, err = byName(found, indexes)
	}
	switch {
	case len(c.Anomalies) > 0:
		c.Verdict = check.Invalid
	case !complete: // the missing final read may also be why Spec.Check panicked
		c.Reason = "no final read succeeded, so data loss would go undetected"
	case err != nil:
		c.Reason, c.Mistake = err.Error(), true
	case !varied:
		c.Reason = fmt.Sprintf("every read returned %.80s, so no write is known to have had an effect: have reads return the data that writes change", oplog.Show(reads[0].Out))
	default:
		c.Verdict = check.Valid
	}
	return c
}

// history returns the argument for Spec.Check, and the index in l of each of its operations.
func (g *custom[In, Out]) history(l *oplog.Log) (ops []Operation[In, Out], indexes []int) {
	for i := range l.Ops {
		if op := &l.Ops[i]; op.Outcome == oplog.OK || op.MayGoOn() && op.Steps[0].Writes() {
			indexes = append(indexes, i)
		}
	}
	slices.SortStableFunc(indexes, func(a, b int) int { return cmp.Compare(l.Ops[a].Call, l.Ops[b].Call) })
	for _, i := range indexes {
		op := &l.Ops[i]
		req := g.request(op.Steps)
		o := Operation[In, Out]{In: req.in, Out: req.out, Node: op.Node, Write: op.Steps[0].Writes(), Final: op.Final, Call: op.Call, Return: math.MaxInt64}
		if op.Outcome == oplog.OK {
			o.Known, o.Return = true, op.Return
		}
		ops = append(ops, o)
	}
	return ops, indexes
}

// byName keeps the first anomaly of each name, and counts the others. indexes maps the anomalies' operation numbers
// to log indexes.
func byName(found []Anomaly, indexes []int) (kinds []oplog.Anomaly, _ error) {
	const maxKinds = 20 // if names contain values, every anomaly would be a separate finding
	for _, a := range found {
		if a.Name == "" {
			return nil, fmt.Errorf("an anomaly from Spec.Check has no Name: name its kind (its Summary is %.80q)", a.Summary)
		}
		kind := oplog.Anomaly{Name: a.Name, Summary: cmp.Or(a.Summary, a.Name), Count: 1}
		for _, i := range a.Ops {
			if i < 0 || i >= len(indexes) {
				return nil, fmt.Errorf("the anomaly %.80q refers to operation %d, but there are %d: its Ops must be indexes into the slice passed to Spec.Check", a.Name, i, len(indexes))
			}
			kind.Ops = append(kind.Ops, indexes[i])
		}
		if i := slices.IndexFunc(kinds, func(k oplog.Anomaly) bool { return k.Name == a.Name }); i >= 0 {
			kinds[i].Count++
		} else if len(kinds) < maxKinds {
			kinds = append(kinds, kind)
		}
	}
	return kinds, nil
}

func (*custom[In, Out]) Recheck(_ *oplog.Log, file string) string {
	return "the history is saved in " + shellword.QuoteIfNeeded(file)
}
