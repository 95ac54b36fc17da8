package lease

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/failure/events"
)

// Sinks receive what happens in a cluster. Each may be nil.
type Sinks struct {
	Events *events.Recorder
	Logs   *events.Logs
	// Show formats the argument and the result of a function for people.
	Show func(function string, in, out []byte) (string, string)
}

// A Recorder records the events of one cluster, and attributes them to the test that leased the cluster last.
type Recorder struct {
	Sinks
	Cluster string
	test    atomic.Pointer[string]
}

// SetTest names the test of later events.
func (r *Recorder) SetTest(test string) { r.test.Store(&test) }

// Test returns the test that leased the cluster last; "" if no test of this process has leased it.
func (r *Recorder) Test() string {
	if test := r.test.Load(); test != nil {
		return *test
	}
	return ""
}

// Add records an event.
func (r *Recorder) Add(e events.Event) {
	e.Cluster, e.Test = r.Cluster, r.Test()
	r.Events.Add(e)
}

// Done records the event of something that began earlier, and has just returned err.
func (r *Recorder) Done(e events.Event, began time.Time, err error) {
	r.Add(Done(r.Events, e, began, err))
}

// Done completes the event of something that began earlier, and has just returned err.
func Done(r *events.Recorder, e events.Event, began time.Time, err error) events.Event {
	e.At, e.Dur, e.Outcome = r.Since(began), time.Since(began), events.OK
	if err != nil {
		e.Outcome, e.Error = outcome(err), err.Error()
	}
	return e
}

func outcome(err error) string {
	switch {
	case errors.As(err, new(*supervisor.LostError)):
		return events.Lost
	case errors.As(err, new(*wire.PanicError)):
		return events.Panic
	case errors.As(err, new(*wire.RemoteError)):
		return events.Error
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return events.Ended
	}
	return events.Error
}

// RecordRunning records a start event for each node of a running cluster. It is for clusters whose real start events these
// sinks have not received for this test.
func (s *Sinks) RecordRunning(test string, info Info) {
	began := max(s.Events.Since(info.Started), 1)
	for _, n := range info.Nodes {
		e := events.Event{
			Kind: events.Start, At: began, Test: test, Cluster: info.ID, Node: n.Name, PID: n.PID, What: n.Program,
			Outcome: events.OK, Reused: info.Reused,
		}
		for port, addr := range n.Addr {
			e.Addrs = append(e.Addrs, port+"="+addr)
		}
		slices.Sort(e.Addrs)
		s.Events.Add(e)
	}
}
