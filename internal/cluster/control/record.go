package control

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/stack"
)

const (
	// longCall is how long a call lasts before its beginning is recorded. A shorter call is recorded as a single event.
	longCall = 100 * time.Millisecond
	// stuckCall is how long a call lasts before the test is told where the call is blocked.
	stuckCall = 10 * time.Second
)

// watchLongCalls arms the timer that looks at long calls. While no call is pending it is not armed.
func (h *Hub) watchLongCalls() {
	if !h.watching.Load() && h.watching.CompareAndSwap(false, true) {
		time.AfterFunc(longCall, func() {
			h.watching.Store(false)
			if h.recordPending(longCall); h.tellStuck() {
				h.watchLongCalls()
			}
		})
	}
}

// tellStuck reports calls that have lasted for stuckCall to the test, once for each function, and returns whether more recent
// calls are pending. Without it, a function that never returns would produce no output until -timeout.
func (h *Hub) tellStuck() (younger bool) {
	for i, e := range h.endpoints {
		var functions []string
		e.eachCall(func(c *call) {
			switch {
			case c.function == "" || c.overdue:
			case time.Since(c.Since) < stuckCall:
				younger = true
			default:
				c.overdue, functions = true, append(functions, stack.ShortName(c.function))
			}
		})
		for _, function := range functions {
			if _, told := h.stuck.LoadOrStore(function, true); told || h.config.Say == nil || h.config.Debugged {
				continue
			}
			ctx, cancel := context.WithTimeout(h.ctx, locateTimeout)
			where, _ := e.whereabouts(ctx)
			cancel()
			waits := h.Waits()
			notes := waits.Lines()
			if waits.Nodes[i].Barriers == 0 && !waits.Nodes[i].Frozen {
				notes = append(notes, "if it is a server, start it with Serve, which does not wait for it to return")
			}
			text := fmt.Sprintf("the call of %s is still running after %v: %s", function, stuckCall, strings.Join(where, "; "))
			h.config.Say(e.node.Name(), nodeproto.Words{Urgent: true, Text: strings.Join(append([]string{text}, notes...), "\n")})
		}
	}
	return younger
}

// RecordPending implements [lease.Calls].
func (h *Hub) RecordPending() { h.recordPending(0) }

// recordPending records the beginning of the calls that have lasted for minAge.
func (h *Hub) recordPending(minAge time.Duration) {
	r := h.config.Recorder
	if r.Events == nil {
		return
	}
	for _, e := range h.endpoints {
		e.eachCall(func(c *call) {
			if c.function != "" && c.eventID == 0 && time.Since(c.Since) >= minAge {
				c.eventID = r.Events.ID()
				event := events.Event{Kind: events.Call, At: r.Events.Since(c.Since), ID: c.eventID, Node: e.node.Name(), What: stack.ShortName(c.function)}
				if r.Show != nil {
					event.In, _ = r.Show(c.function, c.argument, nil)
				}
				r.Add(event)
			}
		})
	}
}

func (h *Hub) recordCall(e *endpoint, c *call, id uint64, result []byte, err error) {
	r := h.config.Recorder
	if c.function == "" || r.Events == nil {
		return
	}
	event := events.Event{Kind: events.CallDone, ID: id, Node: e.node.Name(), What: stack.ShortName(c.function), Bytes: len(c.argument) + len(result)}
	if r.Show != nil {
		event.In, event.Out = r.Show(c.function, c.argument, result)
	}
	if lost, ok := errors.AsType[*supervisor.LostError](err); ok && lost.Diagnosis != nil {
		event.Code = string(lost.Diagnosis.Code)
	}
	r.Done(event, c.Since, err)
}
