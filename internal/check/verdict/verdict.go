// Package verdict checks the history of any workload with the checker that fits, and words the
// conclusion for people.
package verdict

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/isolation"
	"github.com/distkit/dist/internal/check/oplog"
)

// Workloads are those that have a checker.
var Workloads = []string{"register", "set", "append", "queue"}

// SearchMemory is about how many bytes the search for a linearization may use.
const SearchMemory = 1 << 30

// Models returns the models of a workload, the default first; nil if there is no such workload.
func Models(workload string) []string {
	switch workload {
	case "register":
		return []string{"linearizable"}
	case "set":
		return []string{"durable"}
	case "append":
		const usual = isolation.DefaultModel
		return append([]string{usual}, slices.DeleteFunc(slices.Clone(isolation.Models), func(m string) bool { return m == usual })...)
	case "queue":
		return slices.Clone(check.Guarantees)
	}
	return nil
}

// Model returns the model that l is checked against.
func Model(l *oplog.Log) string {
	if models := Models(l.Workload); l.Model == "" && models != nil {
		return models[0]
	}
	return l.Model
}

var funcs = map[string][]oplog.Func{
	"register": {oplog.Read, oplog.Write, oplog.CAS, oplog.CASMiss},
	"set":      {oplog.Add, oplog.ReadList},
	"append":   {oplog.Append, oplog.ReadList},
	"queue":    {oplog.Enqueue, oplog.Dequeue, oplog.Receive, oplog.Ack, oplog.ReadList},
}

// Validate returns an error if l has no checker, or has operations of another workload.
func Validate(l *oplog.Log) error {
	models, allowed := Models(l.Workload), funcs[l.Workload]
	switch {
	case models == nil:
		return fmt.Errorf("no checker for the workload %.40q: want one of %s", l.Workload, strings.Join(Workloads, ", "))
	case !slices.Contains(models, Model(l)):
		return fmt.Errorf("the workload %s has no model %.40q: want one of %s", l.Workload, l.Model, strings.Join(models, ", "))
	}
	for i := range l.Ops {
		o := &l.Ops[i]
		foreign := slices.ContainsFunc(o.Steps, func(s oplog.Step) bool { return !slices.Contains(allowed, s.Func) })
		if foreign || l.Workload == "register" && len(o.Steps) != 1 {
			return fmt.Errorf("operation %d does not belong to the workload %s: %s", i+1, l.Workload, cut(l.Describe(o), 60))
		}
	}
	return nil
}

// Check checks l by its workload and model. The verdict is Unknown if ctx ends first, or if Validate
// fails, or if the anomalies rest on doubtful operations having had no effect.
func Check(ctx context.Context, l *oplog.Log) check.Conclusion {
	if err := Validate(l); err != nil {
		return check.Conclusion{Reason: err.Error()}
	}
	c := run(ctx, l)
	first := slices.IndexFunc(l.Ops, func(o oplog.Op) bool { return o.Doubtful })
	if c.Verdict != check.Invalid || first < 0 {
		return c
	}
	lenient, n := *l, 0
	lenient.Ops = slices.Clone(l.Ops)
	for i := range lenient.Ops {
		if o := &lenient.Ops[i]; o.Doubtful {
			o.Outcome, n = oplog.Indeterminate, n+1
		}
	}
	if proven := run(ctx, &lenient); proven.Verdict == check.Invalid {
		return proven
	}
	return check.Conclusion{Mistake: true, Reason: check.DoubtReason(c.Anomalies[0].Name, n, l.Ops[first].Error), Checked: c.Checked}
}

func run(ctx context.Context, l *oplog.Log) check.Conclusion {
	switch l.Workload {
	case "register":
		return check.Register(ctx, l, SearchMemory)
	case "set":
		return check.Set(ctx, l)
	case "queue":
		return check.Queue(ctx, l)
	}
	return isolation.Check(ctx, l)
}
