package manager

import (
	"errors"
	"time"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/runtime/diagnostics"
)

// Record has what becomes of clusters recorded, and what nodes print. show says for people
// what a function was asked, and what it answered. Record must be called before any cluster is
// acquired.
func (m *Manager) Record(r *events.Recorder, logs *events.Logs, show func(function string, in, out []byte) (string, string)) {
	m.pool.Sinks = lease.Sinks{Events: r, Logs: logs, Show: show}
}

// record hands on an event of a cluster. All of them come by here.
func (l *Lease) record(e events.Event) {
	e.Test, e.Cluster = l.Test(), l.ID
	l.Request.sinks.Events.Add(e)
}

// recordDone is record for what has come to an end, with an error or without.
func (l *Lease) recordDone(e events.Event, began time.Time, err error) {
	l.record(lease.Done(l.Request.sinks.Events, e, began, err))
}

func (r *Request) recordDecision(d Decision) {
	r.sinks.Events.Add(events.Event{Kind: events.Decision, Test: r.Test, Size: d.Nodes, Outcome: string(d.Action), Reason: d.Reason})
}

func (r *Request) recordRetry(t Try) {
	r.sinks.Events.Add(events.Event{Kind: events.Retry, Test: r.Test, At: r.sinks.Events.Now() - t.Pause, Dur: t.Pause, Reason: t.Why, Code: string(t.diagnosis.Code)})
}

// RecordRole records that a node has been seen to hold a role.
func (l *Lease) RecordRole(role, node string) {
	l.record(events.Event{Kind: events.Role, What: role, Node: node, Text: node + " is the " + role})
}

// RecordPending tells of the calls that have not returned.
func (l *Lease) RecordPending() { l.held.Calls.RecordPending() }

// recordLease tells of a lease that has ended.
func (l *Lease) recordLease(left []string) {
	e := events.Event{Kind: events.Lease, At: l.Request.sinks.Events.Since(l.began), Dur: time.Since(l.began), Size: l.Size(), Reused: l.Reused(), Reason: l.Decision.Reason}
	for _, n := range l.Nodes {
		e.Nodes = append(e.Nodes, n.Name())
	}
	l.record(e)
	for _, what := range left {
		l.record(events.Event{Kind: events.Leak, Text: what})
	}
}

// recordDiagnosis tells of what went wrong.
func (l *Lease) recordDiagnosis(node string, d *diagnostics.Diagnosis) {
	if l == nil || d == nil {
		return
	}
	l.record(events.Event{Kind: events.Diagnose, Node: node, Code: string(d.Code), Text: d.Error()})
}

// recordError is recordDiagnosis of what an error says.
func (l *Lease) recordError(node string, err error) {
	if d, ok := errors.AsType[*diagnostics.Diagnosis](err); ok {
		l.recordDiagnosis(node, d)
	}
}
