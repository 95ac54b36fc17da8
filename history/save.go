package history

import (
	"fmt"
	"time"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/historyfile"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/recording"
	"github.com/distkit/dist/internal/scope"
)

// A failure is a read that has failed, or a write that was refused. Checks need only their number.
type failure[In any] struct {
	client         int
	in             In
	call, returned time.Duration
	err            error
}

// maxFailed is how many of them a saved history has.
const maxFailed = 100_000

// findings are what the checks of a History have concluded.
type findings[In, Out comparable] struct {
	verdict   string // the worst; "" before any check
	witnesses []witness[In, Out]
}

type witness[In, Out comparable] struct {
	name, summary string
	ops           []check.Op[In, Out]
}

// offer has the history saved with the test's artifacts, if the test has a cluster by now.
func (h *History[In, Out]) offer() {
	if h.saved.Load() {
		return
	}
	if l := recording.LeaseOf(scope.Identify(h.t).Path); l != nil {
		h.saved.Store(true)
		l.Add("history", h.began, func() recording.History { return h.encode(historyfile.Faults(l.Faults().Spans(), h.began)) })
	}
}

// encode returns the history with its operations as texts.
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
