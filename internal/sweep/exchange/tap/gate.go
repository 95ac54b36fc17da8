package tap

import (
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/protocol"
)

// A Gate decides when the requests of nodes reach their servers. Unlike a Trap, it sees all of them, and breaks none.
type Gate interface {
	// Admit is called for each exchange that IsWork. The request waits for it to return, and so does all that follows on its
	// connection.
	Admit(*Exchange)
	// Replied is called for each piece of a reply, before that is passed on. It must not use the tap.
	Replied(*Exchange)
}

// SetGate puts the rest of the current run behind a gate.
func (t *Tap) SetGate(g Gate) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.run.gate = g
}

// showGate tells the run's gate of a piece that is about to be added to out.
func (r *run) showGate(d fault.Direction, p protocol.Piece, out *outbox) {
	switch e := r.exchanges[p.Of]; {
	case e == nil || !e.IsWork():
	case d == fault.Replies:
		r.gate.Replied(e)
	case !e.gated:
		e.gated = true
		out.stop(r.gate, e)
	}
}

// An outbox has what to send for one read.
type outbox struct {
	bytes [2][]byte // by direction
	stops []stop
}

// A stop is the place in the bytes of requests at which an exchange waits for a gate.
type stop struct {
	offset   int
	gate     Gate
	exchange *Exchange
}

func (o *outbox) add(d fault.Direction, b []byte) { o.bytes[d] = append(o.bytes[d], b...) }

// stop makes the bytes that are added next wait for a gate.
func (o *outbox) stop(g Gate, e *Exchange) {
	o.stops = append(o.stops, stop{len(o.bytes[fault.Requests]), g, e})
}

func (o *outbox) sendTo(conn fault.Conn) {
	send := func(d fault.Direction, b []byte) {
		if len(b) > 0 {
			conn.Send(d, b)
		}
	}
	send(fault.Replies, o.bytes[fault.Replies]) // a refusal precedes the server's reaction
	requests, sent := o.bytes[fault.Requests], 0
	for _, s := range o.stops {
		send(fault.Requests, requests[sent:s.offset])
		sent = s.offset
		s.gate.Admit(s.exchange)
	}
	send(fault.Requests, requests[sent:])
}
