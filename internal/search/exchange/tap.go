package exchange

import (
	"bytes"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/fault"
)

// A Tap records the connections that are passed to Open, one run at a time. Between runs, all traffic passes unrecorded.
type Tap struct {
	nodes []fault.Node

	mu        sync.Mutex // also guards the streams and the trap
	recording *Recording // nil between runs
	id        string
	trap      *Trap // may be nil
}

// NewTap returns a Tap for a cluster with these nodes.
func NewTap(nodes []fault.Node) *Tap { return &Tap{nodes: nodes} }

// Open implements the Open function of a fault.Tap.
func (t *Tap) Open(link fault.Target, conn fault.Conn) fault.Filter {
	return &stream{tap: t, conn: conn, last: &Exchange{Link: link, Group: t.nodes[link.To].Group}}
}

// Begin starts to record the run with this id. trap may be nil.
func (t *Tap) Begin(id string, trap *Trap) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.recording, t.id, t.trap = new(Recording), id, trap
}

// End returns the recording, which no longer changes.
func (t *Tap) End() *Recording {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.recording
	t.recording, t.trap = nil, nil
	return r
}

// A stream is one connection.
type stream struct {
	tap  *Tap
	conn fault.Conn

	last *Exchange
	in   *Recording // the recording that last belongs to; nil if none
	trap *Trap      // the trap that has caught the stream; nil if none
}

// Request implements fault.Filter.
func (s *stream) Request(b []byte) bool {
	t := s.tap
	t.mu.Lock()
	defer t.mu.Unlock()
	continues := s.isCurrent() && s.last.ReplySize == 0 && s.last.Size >= large
	if len(b) > 0 && !continues {
		e := &Exchange{Link: s.last.Link, Group: s.last.Group, Size: len(b), encrypted: s.last.encrypted || isTLS(b)}
		if !e.encrypted && t.id != "" {
			e.text = strings.ReplaceAll(string(b[:min(len(b), maxText)]), t.id, idMark)
			e.hasID = bytes.Contains(b, []byte(t.id))
		}
		s.begin(e)
		if t.trap.refuses(e) {
			e.Refused = true
			s.conn.End(true)
			return false
		}
		t.trap.offer(s)
	}
	return s.trap == nil || s.trap.request(b)
}

// Reply implements fault.Filter.
func (s *stream) Reply(b []byte) bool {
	t := s.tap
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(b) > 0 && t.recording != nil {
		if old := s.last; !s.isCurrent() {
			s.begin(&Exchange{Link: old.Link, Group: old.Group, Size: old.Size, text: old.text, encrypted: old.encrypted || isTLS(b), Pushed: true})
		}
		e := s.last
		e.ReplySize += len(b)
		e.Latency = time.Since(e.At)
		e.replyHasID = e.replyHasID || bytes.Contains(b, []byte(t.id))
		t.trap.offer(s)
	}
	return s.trap == nil || s.trap.reply(b)
}

func (s *stream) isCurrent() bool { return s.in != nil && s.in == s.tap.recording }

// begin makes e the stream's latest exchange.
func (s *stream) begin(e *Exchange) {
	e.At = time.Now()
	r := s.tap.recording
	switch {
	case r == nil:
	case len(r.Exchanges) == MaxExchanges:
		r.Overflow = true
	default:
		r.Exchanges = append(r.Exchanges, e)
		if s.isCurrent() {
			e.prev = s.last
		}
	}
	s.last, s.in = e, r
}
