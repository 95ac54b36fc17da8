package sweep

import (
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/search/exchange"
	"github.com/distkit/dist/internal/session/recording"
	"github.com/distkit/dist/internal/text/excerpt"
)

// maxDrawn is how many exchanges a diagram has on each side of the broken one.
const maxDrawn = 60

// draw records the events from which the report draws a failed run. docs/reference/events.md describes them.
func (s *sweep) draw(r *run) {
	lease := recording.LeaseOf(s.t.Name())
	if lease == nil {
		return
	}
	add := func(at time.Time, e events.Event) {
		e.Kind, e.In = events.Exchange, r.id
		lease.Record(at, e)
	}
	// The story of the failure ends here, and not with the sweep's last run.
	lease.Record(r.calls[0].began, events.Event{Kind: events.Anomaly, Dur: r.took(), What: string(r.way), Text: excerpt.FirstLine(r.failure.Error()), Outcome: events.Failed})
	all := r.recording.Exchanges
	broken := slices.Index(all, r.caught)
	for _, x := range all[max(broken-maxDrawn, 0):min(broken+maxDrawn, len(all))] {
		e := events.Event{Node: s.nameOf(x.Link.From), Peer: s.nameOf(x.Link.To), Text: x.Label(), Bytes: x.ReplySize}
		if x.OfClient() {
			e.Node = ""
		}
		switch {
		case x == r.caught:
			e.What, e.Reason = string(r.way), excerpt.FirstLine(r.failure.Error())
		case x.Refused:
			e.What = string(exchange.Outage)
		case x.OfClient(): // the event of its call represents it
			continue
		}
		add(x.At, e)
	}
	for i, c := range r.calls {
		if i < maxCalls-1 || c == r.last() {
			add(c.began, events.Event{Peer: c.node.Name(), Dur: c.ended.Sub(c.began), Text: fmt.Sprint("call ", i+1), Out: c.outcome()})
		}
	}
	for _, n := range r.notes {
		add(n.at, events.Event{Node: n.node, Text: n.text})
	}
}
