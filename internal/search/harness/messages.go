package harness

import (
	"fmt"
	"time"

	"github.com/distkit/dist/internal/failure/traffic"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/message"
)

// This file keeps the messages of a trial on real processes. Those of a simulation come from its trace.

// saveMessages adds the messages that the steps have seen to the artifacts in dir.
func (t *Trial) saveMessages(dir string) error {
	if t.test.Simulation != nil {
		return nil
	}
	t.faults.mu.Lock()
	x := t.faults.executor
	t.faults.mu.Unlock()
	if x == nil {
		return nil
	}
	return traffic.Save(dir, t.began, recordOf(x.Passages(), x.Lenient.Nodes(), t.began, time.Now()))
}

// recordOf returns the record of a trial, with times that count from its beginning.
func recordOf(passages []message.Passage, nodes []fault.Node, began, ended time.Time) (r traffic.Record) {
	r.Notes = []string{"On real processes, messages are recorded only during Faults, and only faults of single messages mark them as late or lost."}
	if len(passages) == traffic.Max {
		r.Notes = append(r.Notes, fmt.Sprintf("The record is cut off: it has only the last %d messages.", len(passages)))
	}
	name := func(node int) string {
		if node == fault.Client {
			return ""
		}
		return nodes[node].Name
	}
	for _, p := range passages {
		if p.Link.From == p.Link.To {
			continue
		}
		m := traffic.Message{
			At: p.Sent.Sub(began), From: name(p.Link.From), To: name(p.Link.To),
			Label: p.Label, Name: p.Name, IsReply: p.IsReply, IsPing: p.IsPing,
		}
		switch {
		case p.Sent.Add(p.Held).After(ended):
			m.Fate = traffic.Pending
		case p.IsLost:
			m.Fate = traffic.Lost
		case p.Held > 0:
			m.Fate = traffic.Late
			m.Dur = p.Held
		}
		r.Messages = append(r.Messages, m)
	}
	return r
}
