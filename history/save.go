package history

import (
	"fmt"
	"time"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/historyfile"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/cluster/session/recording"
	"github.com/distkit/dist/internal/cluster/session/scope"
)

// A failure is a failed read or a refused write. The checks need only the number of failures.
type failure[In any] struct {
	client         int
	in             In
	call, returned time.Duration
	err            error
}

// maxFailed is the maximum number of failures in a saved history.
const maxFailed = 100_000

// findings holds the results of a History's checks.
type findings[In, Out comparable] struct {
	verdict   string // the worst verdict so far; "" before any check
	witnesses []witness[In, Out]
}

type witness[In, Out comparable] struct {
	name, summary string
	ops           []check.Op[In, Out]
}

// offer registers the history to be saved with the test's artifacts, if the test already has a
// cluster.
func (h *History[In, Out]) offer() {
	if h.saved.Load() {
		return
	}
	if l := recording.LeaseOf(scope.Identify(h.t).Scope); l != nil {
		h.saved.Store(true)
		l.Add("history", h.began, func() recording.History { return h.encode(historyfile.Faults(l.Faults().Spans(), h.began)) })
	}
}

// encode returns the history in its saved form, with the operations formatted as text.
func (h *History[In, Out]) encode(faults []oplog.Fault) recording.History {
	all := h.withPending()
	h.mu.Lock()
	failed, found := h.failed, h.found
	h.mu.Unlock()

	type identity struct {
		client int
		call   time.Duration
	}
	index := make(map[identity]int)
	l := oplog.Log{Workload: "history", Initial: oplog.Nil, Faults: faults}
	for i, o := range all.Ops {
		op := oplog.Op{Client: o.Client, Call: o.Call, Return: max(o.Call, o.Return), Text: oplog.Show(o.In)}
		if o.Known {
			op.Outcome, op.Text = oplog.OK, op.Text+" → "+oplog.Show(o.Out)
		}
		if l.Ops = append(l.Ops, op); found.witnesses != nil {
			index[identity{o.Client, o.Call}] = i
		}
	}
	for _, f := range failed {
		l.Ops = append(l.Ops, oplog.Op{
			Client: f.client, Outcome: oplog.Failed, Call: f.call, Return: f.returned,
			Text: oplog.Show(f.in), Error: fmt.Sprintf("%.200v", f.err),
		})
	}
	var anomalies []oplog.Anomaly
	for _, w := range found.witnesses {
		a := oplog.Anomaly{Name: w.name, Summary: w.summary, Count: 1}
		for _, o := range w.ops {
			if i, ok := index[identity{o.Client, o.Call}]; ok {
				a.Ops = append(a.Ops, i)
			}
		}
		anomalies = append(anomalies, a)
	}
	return historyfile.Encode(&l, anomalies, found.verdict)
}
