package sim

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/traffic"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/message"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// This file finds the messages in a trace. It runs outside the simulation, so a trial without artifacts pays nothing for it.

// What a trace looks like.
const (
	testHost     = "the test"
	datagramVerb = "sends a datagram to"
	fullTrace    = 1 << 19 // effects
)

// lateAfter is well above the latency of a simulated link without faults.
const lateAfter = 5 * time.Millisecond

// saveMessages adds the messages of a trial to its artifacts. As with all artifacts, an error must not change the verdict.
func saveMessages(dir string, epoch time.Time, report job.Report) {
	if recorded, err := events.Open(filepath.Join(dir, events.FileName)); err == nil {
		traffic.Save(dir, epoch, messagesOf(report.Trace, report.Length-longestDelay(recorded.Events)))
	}
}

// longestDelay returns a bound for how long the faults of a trial have delayed a message that was to arrive.
func longestDelay(all []events.Event) time.Duration {
	var ofLinks, ofMessages time.Duration
	for _, e := range all {
		var op fault.Op
		if e.Kind != events.Fault || json.Unmarshal(e.Op, &op) != nil {
			continue
		}
		switch delay := op.Args.Delay + op.Args.Jitter; op.Kind {
		case fault.LostMessage:
		case fault.LateMessage:
			ofMessages = max(ofMessages, delay)
		default:
			ofLinks = max(ofLinks, delay)
		}
	}
	return lateAfter + ofLinks + ofMessages
}

// messagesOf returns the messages between the hosts of a trace. No delay explains why one is missing that was sent before overdue.
func messagesOf(trace []sched.Effect, overdue time.Duration) (r traffic.Record) {
	note := func(text string) {
		if !slices.Contains(r.Notes, text) {
			r.Notes = append(r.Notes, text)
		}
	}
	if len(trace) >= fullTrace {
		note("The record is cut off: the simulation's trace was full, so later messages are missing.")
	}
	fates := newFates(trace, overdue)
	labels := make(labeler)
	for _, e := range trace {
		isSent := e.Conn != 0 || e.Verb == datagramVerb
		if !isSent || e.Who == e.Object {
			continue
		}
		if e.Conn != 0 && e.Data == nil {
			note("The labels are cut off: the simulation's trace had no room for the bytes of later messages.")
		}
		if strings.Contains(e.Who+e.Object, "#") {
			note("The test has had several clusters. Their nodes of the same name share a lifeline.")
		}
		for _, m := range labels.read(e) {
			r.Messages = append(r.Messages, traffic.Message{
				At: e.At, Dur: max(e.Arrived-e.At, 0), From: nodeOf(e.Who), To: nodeOf(e.Object),
				Label: m.Label, IsReply: m.IsReply, IsPing: m.IsPing, Fate: fates.of(e),
			})
		}
	}
	return r
}

// nodeOf returns the name that events have for a host, such as "node-1#2".
func nodeOf(host string) string {
	if host == testHost {
		return ""
	}
	node, _, _ := strings.Cut(host, "#")
	return node
}

// A labeler has a reader for each connection; nil once some of its bytes are missing.
type labeler map[uint32]*message.Reader

func (l labeler) read(e sched.Effect) []message.Message {
	if e.Verb == datagramVerb {
		return []message.Message{{Label: "a datagram"}}
	}
	if _, isKnown := l[e.Conn]; !isKnown {
		l[e.Conn] = new(message.Reader)
	}
	switch {
	case e.Data == nil, l[e.Conn] == nil:
		l[e.Conn] = nil
		return []message.Message{{Label: message.Unnamed, IsReply: e.IsReply}}
	case e.IsReply:
		return l[e.Conn].Read(fault.Replies, e.Data)
	}
	return l[e.Conn].Read(fault.Requests, e.Data)
}

// fates tells lost messages from those that may still be on their way. A trace says only that they have not arrived.
type fates struct {
	overdue time.Duration
	worked  map[[2]string]time.Duration // by sender and receiver: when the last message that has arrived was sent
}

func newFates(trace []sched.Effect, overdue time.Duration) fates {
	f := fates{overdue: overdue, worked: make(map[[2]string]time.Duration)}
	for _, e := range trace {
		if e.Arrived != 0 {
			f.worked[[2]string{e.Who, e.Object}] = e.At
		}
	}
	return f
}

func (f fates) of(e sched.Effect) traffic.Fate {
	mayBeBehindCut := e.Conn != 0 && f.worked[[2]string{e.Who, e.Object}] <= e.At
	switch {
	case e.Arrived > e.At+lateAfter:
		return traffic.Late
	case e.Arrived != 0:
		return traffic.OnTime
	case mayBeBehindCut, e.At >= f.overdue:
		return traffic.Pending
	}
	return traffic.Lost
}
