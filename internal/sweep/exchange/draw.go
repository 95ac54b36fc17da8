package exchange

import (
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/recording"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/result"
)

// maxDrawn is how many exchanges a diagram has on each side of the broken one.
const maxDrawn = 60

// prepareDiagrams gives the sweep a recording of its own, if the test has no cluster. finish keeps that after a failure.
func (s *sweep) prepareDiagrams() (finish func()) {
	if recording.LeaseOf(scope.Of(s.t)) == nil {
		s.solo = recording.NewSolo(s.t.Name())
	}
	return func() {
		s.t.Helper()
		if s.solo == nil || s.reported == nil || !s.t.Failed() {
			return
		}
		if dir, err := s.solo.Keep(s.reported); err != nil {
			capture.Notef(s.t, "dist: no artifacts: %v", err)
		} else {
			capture.Notef(s.t, "%v", result.Item{Label: result.Report, Text: rerun.Report(rerun.Distkit(), dir)})
		}
	}
}

// beginDiagram returns a function that records the events from which the report draws a failed run. docs/reference/events.md
// describes them.
func (r *run) beginDiagram(what string) (add func(time.Time, events.Event)) {
	record := func(time.Time, events.Event) {}
	if lease := recording.LeaseOf(scope.Of(r.s.t)); lease != nil {
		record = lease.Record
	} else if r.s.solo != nil {
		record = r.s.solo.Record
	}
	add = func(at time.Time, e events.Event) {
		e.Kind, e.In = events.Exchange, r.id
		record(at, e)
	}
	// The story of the failure ends here, and not with the sweep's last run.
	record(r.began(), events.Event{Kind: events.Anomaly, Dur: r.took(), What: what, Text: excerpt.FirstLine(r.failure.Error()), Outcome: events.Failed})
	for _, n := range r.notes {
		add(n.at, events.Event{Node: n.node, Text: n.text})
	}
	return add
}

func (s *sweep) eventOf(x *tap.Exchange) events.Event {
	return events.Event{Node: s.nameOf(x.Link.From), Peer: s.nameOf(x.Link.To), Text: x.Label(), Bytes: x.ReplySize}
}

func (s *sweep) eventOfCall(c *call, name string) events.Event {
	return events.Event{Peer: s.nameOf(c.member), Dur: c.ended.Sub(c.began), Text: name, Out: c.outcome()}
}

// draw records the diagram of a broken run.
func (s *sweep) draw(r *run) {
	add := r.beginDiagram(string(r.way))
	all := r.recording.Exchanges
	broken := slices.Index(all, r.caught)
	for _, x := range all[max(broken-maxDrawn, 0):min(broken+maxDrawn, len(all))] {
		e := s.eventOf(x)
		if x.OfClient() {
			e.Node = ""
		}
		switch {
		case x == r.caught:
			e.What, e.Reason = string(r.way), excerpt.FirstLine(r.failure.Error())
		case x.Refused && r.way.IsRefusal():
			e.What = string(r.way)
			e.Text += " (refused)"
		case x.Refused:
			e.What = string(tap.Outage)
		case x.OfClient(): // the event of its call represents it
			continue
		}
		add(x.At, e)
	}
	for i, c := range r.calls {
		if i < maxCalls-1 || c == r.last() {
			add(c.began, s.eventOfCall(c, fmt.Sprint("call ", i+1)))
		}
	}
}
