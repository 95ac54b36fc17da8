package tap

import (
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/protocol"
)

// A Tap records the connections that are passed to Open, one run at a time. Between runs, all traffic passes unrecorded.
type Tap struct {
	// WantsOthers says that OpenOther should get the connections of the nodes outside the service.
	WantsOthers bool

	node func(end int) fault.Node

	mu      sync.Mutex        // also guards the streams and the trap
	run     *run              // nil between runs
	count   int               // of all exchanges so far
	unknown map[int]bool      // the servers that have been spoken to in an unknown protocol
	twins   map[string]*twins // by line
	idle    map[*stream]bool  // the nodes' connections of HTTP/1 whose last request has been answered
	fates   map[Write]*fate

	// These say that a node has opened a connection during a run, and that Refuses has been called.
	hasSeenDial, hasVettedDial bool
}

// A run is what a tap knows from Begin to End.
type run struct {
	Recording
	id        string
	trap      *Trap // may be nil
	gate      Gate  // may be nil
	exchanges map[*protocol.Request]*Exchange
	counted   int // exchanges, with one for a whole pipeline
	last      map[*stream]*Exchange

	// These are by the server's group, and count only what nodes do.
	dials map[string]int
	asked map[string]bool
}

// NewTap returns a Tap for the links between some nodes. node returns one of those by its number.
func NewTap(node func(end int) fault.Node) *Tap {
	return &Tap{node: node, unknown: make(map[int]bool), idle: make(map[*stream]bool), twins: make(map[string]*twins), fates: make(map[Write]*fate)}
}

// Open implements the Open function of a fault.Tap.
func (t *Tap) Open(link fault.Target, conn fault.Conn, past []fault.Burst) fault.Filter {
	s := t.newStream(link, conn, past)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.run != nil && link.From != fault.Client {
		t.hasSeenDial = true
		t.run.dials[s.group]++
		s.dial = t.run.dials[s.group]
	}
	return s.filter
}

// OpenOther implements the OpenOther function of a fault.Tap. Of such a connection, only the requests with the run's id are
// recorded, and none if it stays within a group, as those of replicas do.
func (t *Tap) OpenOther(link fault.Target, conn fault.Conn, past []fault.Burst) fault.Filter {
	if t.node(link.From).Group == t.node(link.To).Group {
		return func(fault.Direction, []byte) bool { return true }
	}
	s := t.newStream(link, conn, past)
	s.ofOther = true
	return s.filter
}

func (t *Tap) newStream(link fault.Target, conn fault.Conn, past []fault.Burst) *stream {
	s := &stream{tap: t, conn: conn, link: link, group: t.node(link.To).Group, uncommitted: make(map[*fate]bool)}
	if previous, ok := conn.Remember(s).(*stream); ok {
		s.splitter = previous.takeSplitter()
	}
	s.splitter.CatchUp(past)
	return s
}

// Refuses implements the Refuses function of a fault.Tap.
func (t *Tap) Refuses(link fault.Target) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.hasVettedDial = true; t.run == nil {
		return false
	}
	t.run.trap.offerDial(link, t.node(link.To).Group)
	return t.run.trap.isDown(link)
}

// CannotRefuse reports whether the nodes dial without the tap being asked, as they do if their system calls are not traced.
func (t *Tap) CannotRefuse() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.hasSeenDial && !t.hasVettedDial
}

// CloseIdle closes the idle connections of HTTP/1 to a group, as its servers may at any time, so that the next request has to
// dial. It reports whether there were any.
func (t *Tap) CloseIdle(group string) (closed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for s := range t.idle {
		if s.group == group {
			s.conn.End(false)
			delete(t.idle, s)
			closed = true
		}
	}
	return closed
}

// Begin starts to record the run with this id. trap may be nil.
func (t *Tap) Begin(id string, trap *Trap) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.run = &run{
		id: id, trap: trap, exchanges: make(map[*protocol.Request]*Exchange), last: make(map[*stream]*Exchange),
		dials: make(map[string]int), asked: make(map[string]bool),
	}
}

// End returns the recording, which no longer changes.
func (t *Tap) End() *Recording {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.run.Recording
	r.Ended = time.Now()
	t.run = nil
	return &r
}

// add records a new exchange. The tap's mu is held.
func (t *Tap) add(e *Exchange) {
	t.count++
	e.At, e.number = time.Now(), t.count
	r := t.run
	if !e.pipelined {
		r.counted++
	}
	if r.Overflow = r.counted > MaxExchanges; !r.Overflow {
		r.Exchanges = append(r.Exchanges, e)
	}
}

// masked returns the beginning of a text, with idMark for the id.
func (r *run) masked(text string) string {
	return strings.ReplaceAll(text[:min(len(text), maxText)], r.id, idMark)
}
