package sim

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/traffic"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/search/message"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/kernel/sched"
	"github.com/distkit/dist/internal/sim/labeler"
)

// This file finds the messages in a trace. It runs outside the simulation, so a trial without artifacts pays nothing for it.

// lateAfter is well above the latency of a simulated link without faults.
const lateAfter = 5 * time.Millisecond

// saveMessages adds the messages of a trial to its artifacts. As with all artifacts, an error must not change the verdict.
func saveMessages(dir string, epoch time.Time, report job.Report) {
	traffic.Save(dir, epoch, messagesOf(report.Trace, report.Operations, namerOf(report.Names)))
}

// namerOf returns a function that looks up the names of a report; nil if there are none.
func namerOf(names map[uint64]string) message.Namer {
	if len(names) == 0 {
		return nil
	}
	return func(data []byte) string { return names[labeler.Hash(data)] }
}

// messagesOf returns the messages between the hosts of a trace. operations is nil unless the trial has followed them.
func messagesOf(trace []sched.Effect, operations []job.Operation, name message.Namer) (r traffic.Record) {
	note := func(text string) {
		if !slices.Contains(r.Notes, text) {
			r.Notes = append(r.Notes, text)
		}
	}
	if len(trace) >= sched.MaxEffects {
		note("The record is cut off: the simulation's trace was full, so later messages are missing.")
	}
	trace = withoutObserver(trace, operations)
	if operations != nil && isMultiplexed(trace) {
		operations = nil
		note("Operations share connections, as in HTTP/2, so their messages cannot be told apart.")
	}
	labels := labeler.New(name)
	awaiting := make(map[uint32]int) // by connection: the index of a message after which the server has sent nothing
	for _, e := range trace {
		isSent := e.Conn != 0 || e.Verb == sched.SendsDatagram || isFailedDial(e)
		if !isSent || e.Who == e.Object {
			continue
		}
		if e.Conn != 0 && e.Data == nil {
			note("Later messages have no labels: the simulation's trace was too full to record their bytes.")
		}
		if strings.Contains(e.Who+e.Object, "#") {
			note("The test has had several clusters. Their nodes of the same name share a lifeline.")
		}
		var op traffic.Operation
		if e.Label != 0 && operations != nil {
			op = traffic.Operation{Client: operations[e.Label-1].Client, Call: operations[e.Label-1].Call}
		}
		if e.IsReply {
			delete(awaiting, e.Conn)
		}
		for _, m := range labels.Read(e) {
			if e.Conn != 0 && !m.IsReply {
				awaiting[e.Conn] = len(r.Messages)
			}
			r.Messages = append(r.Messages, traffic.Message{
				At: e.At, Dur: max(e.Arrived-e.At, 0), From: nodeOf(e.Who), To: nodeOf(e.Object),
				Label: m.Label, Name: m.Name, IsReply: m.IsReply, IsPing: m.IsPing, Fate: fateOf(e), IsRefused: e.Refused, Op: op,
			})
		}
	}
	markUnanswered(r.Messages, awaiting)
	return r
}

// withoutObserver returns a trace without the requests by which observations ask the nodes, their replies, and their labels.
func withoutObserver(trace []sched.Effect, operations []job.Operation) (rest []sched.Effect) {
	isAsked := make(map[uint32]bool) // by connection: its latest request is of an observation
	for _, e := range trace {
		isOwn := e.Label != 0 && operations != nil && operations[e.Label-1].Client == traffic.Observer
		if isOwn {
			e.Label = 0
		}
		isQuestion := isOwn && e.Who == job.TestHost
		if e.Conn != 0 && !e.IsReply {
			isAsked[e.Conn] = isQuestion
		}
		if !isQuestion && !isAsked[e.Conn] {
			rest = append(rest, e)
		}
	}
	return rest
}

// markUnanswered marks the requests of operations that were the last on their connections, as after a reset or a crash. Some kinds
// never get a reply.
func markUnanswered(messages []traffic.Message, last map[uint32]int) {
	exists := make(map[string]bool)
	for _, m := range messages {
		exists[m.Label] = true
	}
	for _, i := range last {
		m := &messages[i]
		m.IsUnanswered = m.HasOperation() && m.Fate == traffic.OnTime && exists[point.ReplyTo+m.Label]
	}
}

// isFailedDial reports whether an effect is a dial that has not promptly led to a connection. Other dials would only add rows.
func isFailedDial(e sched.Effect) bool {
	return e.Verb == sched.Dials && (e.Refused || fateOf(e) != traffic.OnTime)
}

// isMultiplexed reports whether some connection carries several operations at once. One goroutine then writes for all of them, so
// its label means nothing. Under TLS or another protocol, that shows in a reply with another label than the latest request.
func isMultiplexed(trace []sched.Effect) bool {
	const http2Preface = "PRI * HTTP/2.0\r\n"
	latest := make(map[uint32]uint32) // by connection
	for _, e := range trace {
		switch {
		case e.Conn == 0:
		case bytes.HasPrefix(e.Data, []byte(http2Preface)):
			return true
		case !e.IsReply:
			latest[e.Conn] = e.Label
		case e.Label != 0 && e.Label != latest[e.Conn]:
			return true
		}
	}
	return false
}

// nodeOf returns the name that events have for a host.
func nodeOf(host string) string {
	if host == job.TestHost {
		return ""
	}
	return job.NodeOf(host)
}

func fateOf(e sched.Effect) traffic.Fate {
	limit := lateAfter
	if e.Verb == sched.Dials { // there and back
		limit *= 2
	}
	switch {
	case e.Arrived > e.At+limit && !e.Refused:
		return traffic.Late
	case e.Arrived != 0:
		return traffic.OnTime
	case e.InFlight:
		return traffic.Pending
	}
	return traffic.Lost
}
