// Package verdict checks the history of any workload with the matching checker, and formats the
// result as text.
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

// Workloads lists the workloads that have a checker.
var Workloads = []string{"register", "set", "append", "queue", "stream", "lock"}

// SearchMemory is about how many bytes the search for a linearization may use.
const SearchMemory = 1 << 30

// A checker judges the histories of one workload.
type checker struct {
	models  []string // the default first
	funcs   []oplog.Func
	oneStep bool // each operation has exactly one step
	check   func(context.Context, *oplog.Log) check.Conclusion
}

var checkers = map[string]checker{
	"register": {
		models: []string{"linearizable"}, oneStep: true,
		funcs: []oplog.Func{oplog.Read, oplog.Write, oplog.CAS, oplog.CASMiss},
		check: func(ctx context.Context, l *oplog.Log) check.Conclusion { return check.Register(ctx, l, SearchMemory) },
	},
	"set":    {models: []string{"durable"}, check: check.Set, funcs: []oplog.Func{oplog.Add, oplog.ReadList}},
	"append": {models: isolationLevels(), check: isolation.Check, funcs: []oplog.Func{oplog.Append, oplog.ReadList}},
	"queue": {
		models: check.Guarantees, check: check.Queue,
		funcs: []oplog.Func{oplog.Enqueue, oplog.Dequeue, oplog.Receive, oplog.Ack, oplog.ReadList},
	},
	"stream": {
		models: []string{check.NoGaps, check.SkipsTrimmed, check.SkipsSuperseded}, check: check.Stream, oneStep: true,
		funcs: []oplog.Func{oplog.Publish, oplog.Delete, oplog.Trim, oplog.Watch, oplog.Deliver, oplog.Mark},
	},
	"lock": {
		models: []string{check.Leased, check.Revocable}, check: check.Lock, oneStep: true,
		funcs: []oplog.Func{oplog.Acquire, oplog.AcquireMiss, oplog.Renew, oplog.RenewMiss, oplog.Release, oplog.Abandon},
	},
}

func isolationLevels() []string {
	const usual = isolation.DefaultModel
	return append([]string{usual}, slices.DeleteFunc(slices.Clone(isolation.Models), func(m string) bool { return m == usual })...)
}

// Models returns the models of a workload, the default first; nil if there is no such workload.
func Models(workload string) []string { return slices.Clone(checkers[workload].models) }

// Model returns the model that l is checked against.
func Model(l *oplog.Log) string {
	if models := Models(l.Workload); l.Model == "" && models != nil {
		return models[0]
	}
	return l.Model
}

// Validate returns an error if l has no checker, or has operations of another workload.
func Validate(l *oplog.Log) error {
	c := checkers[l.Workload]
	switch {
	case c.models == nil:
		return fmt.Errorf("no checker for the workload %.40q: want one of %s", l.Workload, strings.Join(Workloads, ", "))
	case !slices.Contains(c.models, Model(l)):
		return fmt.Errorf("the workload %s has no model %.40q: want one of %s", l.Workload, l.Model, strings.Join(c.models, ", "))
	}
	for i := range l.Ops {
		o := &l.Ops[i]
		foreign := slices.ContainsFunc(o.Steps, func(s oplog.Step) bool { return !slices.Contains(c.funcs, s.Func) })
		if foreign || c.oneStep && len(o.Steps) != 1 {
			return fmt.Errorf("operation %d does not belong to the workload %s: %s", i+1, l.Workload, cut(l.Describe(o), 60))
		}
	}
	return nil
}

// Check checks l by its workload and model. The verdict is Unknown if ctx ends first, or if Validate
// fails, if a method of the adapter never works, or if the anomalies rest on doubtful operations
// having had no effect.
func Check(ctx context.Context, l *oplog.Log) check.Conclusion {
	if err := Validate(l); err != nil {
		return check.Conclusion{Reason: err.Error()}
	}
	run := checkers[l.Workload].check
	c := run(ctx, l)
	if reason := check.BrokenMethod(l); reason != "" && c.Verdict != check.Invalid {
		c.Verdict, c.Reason, c.Mistake, c.Vacuous = check.Unknown, reason, true, false
	}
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
