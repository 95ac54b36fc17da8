package tap

import (
	"bytes"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/protocol"
)

// maxPipeline is how many messages of one read become exchanges. Any more count as part of the last.
const maxPipeline = 32

// A stream is one connection. It turns pieces into exchanges, and forwards what its trap lets through.
type stream struct {
	tap     *Tap
	conn    fault.Conn
	link    fault.Target
	group   string // of the server
	ofOther bool   // see Tap.OpenOther

	begun [2]int // by direction: the exchanges of this read, and of those that it took to complete its messages

	// These are guarded by the tap's mu.
	splitter protocol.Splitter
	dial     int   // for its first request; see Exchange
	trap     *Trap // the trap that has caught the stream; nil if none
	refusals map[*protocol.Request]*refusal
	sending  [2]bool // by direction: bytes have been let through, and not yet been written

	concluded   *protocol.Request // the last whose effect has been noted
	uncommitted map[*fate]bool    // the writes of the open transaction, and whether they were made in a run
}

// filter is a fault.Filter.
func (s *stream) filter(d fault.Direction, b []byte) (pass bool) {
	if len(b) == 0 {
		return s.closed(d)
	}
	s.begun[d] = 0
	for first, flush := true, false; ; first = false {
		out, rest, timeout := s.sift(d, b, flush)
		unchanged := out.bytes[1-d] == nil && out.stops == nil && bytes.Equal(out.bytes[d], b)
		if first && rest == nil && unchanged {
			s.sent(d)
			return true
		}
		out.sendTo(s.conn)
		if s.sent(d); rest == nil {
			return false
		}
		more := s.conn.ReadAhead(d, timeout)
		b, flush = slices.Concat(rest, more), more == nil
	}
}

// takeSplitter returns what the stream has learned of its connection, for a later sweep. The last read may still be under way.
func (s *stream) takeSplitter() protocol.Splitter {
	s.tap.mu.Lock()
	defer s.tap.mu.Unlock()
	splitter := s.splitter
	s.splitter = protocol.Splitter{}
	return splitter
}

func (s *stream) closed(d fault.Direction) (pass bool) {
	s.tap.mu.Lock()
	defer s.tap.mu.Unlock()
	delete(s.tap.idle, s)
	s.endTransaction(false)
	return s.trap == nil || s.trap.closed(d)
}

func (s *stream) sent(d fault.Direction) {
	s.tap.mu.Lock()
	defer s.tap.mu.Unlock()
	if s.sending[d] = false; s.trap != nil {
		s.trap.signal()
	}
}

// sift records some bytes, and decides what to send for them. rest and timeout are those of the splitter.
func (s *stream) sift(d fault.Direction, b []byte, flush bool) (out outbox, rest []byte, timeout time.Duration) {
	t := s.tap
	t.mu.Lock()
	defer t.mu.Unlock()
	s.splitter.Impatient = t.unknown[s.link.To]
	pieces, rest := s.splitter.Split(d, b, flush)
	caught := 0 // the first piece that the trap decides on
	if t.run != nil {
		caught = s.record(d, pieces, b)
		if d == fault.Requests && pieces != nil && t.run.trap.isDown(s.link) {
			s.conn.End(true)
			return out, nil, 0
		}
	}
	for i, p := range pieces {
		s.classify(d, p.Of)
		s.noteEffect(p.Of)
		if t.run != nil && t.run.gate != nil {
			t.run.showGate(d, p, &out)
		}
		switch {
		case s.refusals[p.Of] != nil:
			s.refusals[p.Of].sift(d, p, &out)
		case s.trap == nil || i < caught:
			out.add(d, p.Bytes)
		case d == fault.Requests:
			s.trap.request(p, &out)
		default:
			s.trap.reply(p, &out)
		}
	}
	s.sending[d] = true
	return out, rest, s.splitter.WaitTimeout()
}

// classify tells the tap what a piece of r, which may be nil, reveals about the connection.
func (s *stream) classify(d fault.Direction, r *protocol.Request) {
	switch t := s.tap; {
	case r == nil:
	case d == fault.Requests:
		delete(t.idle, s)
		t.unknown[s.link.To] = r.Protocol == ""
	case r.Answered && s.link.From != fault.Client:
		t.idle[s] = true
	}
}

// record adds the pieces of one read to the run, and offers their exchanges to its trap. If a request springs that, record
// returns the index of its piece.
func (s *stream) record(d fault.Direction, pieces []protocol.Piece, read []byte) (caught int) {
	r := s.tap.run
	for i, p := range pieces {
		if p.Of == nil {
			continue
		}
		e, hasID := r.exchanges[p.Of], bytes.Contains(p.Bytes, []byte(r.id))
		if e == nil && s.ofOther && (d == fault.Replies || !hasID) {
			continue
		}
		if e == nil && s.begun[d] >= maxPipeline && r.last[s] != nil {
			e = r.last[s]
			if d == fault.Requests && !p.Of.Ping {
				e.folded++
			}
		}
		isNew := e == nil
		if isNew {
			e = s.begin(d, p, read, s.begun[d] > 0)
			s.begun[d]++
		}
		e.sum = crc32.Update(e.sum, crc32.IEEETable, p.Bytes)
		if r.exchanges[p.Of] = e; d == fault.Requests {
			e.restHasID = e.restHasID || hasID
			if isUpload(p) {
				e.upload += len(p.Bytes)
				e.parts++
			}
			if isNew && r.trap.refusesAgain(e) {
				e.Refused = true
				s.refuse(p.Of, RepeatedError)
			}
			if isNew && r.trap.offer(s, e, p.Of) {
				caught = i
			}
			continue
		}
		e.ReplySize, e.Latency, e.replyHasID = e.ReplySize+len(p.Bytes), time.Since(e.At), e.replyHasID || hasID
		if p.Payload {
			e.payload += len(p.Bytes)
		}
		r.trap.offer(s, e, nil)
	}
	return caught
}

// isUpload reports whether a server may act on a piece of a request before it has the rest.
func isUpload(p protocol.Piece) bool { return p.Payload || (p.Of.Protocol == "" && p.Of.Size >= large) }

// begin adds the exchange whose first piece in this run is p.
func (s *stream) begin(d fault.Direction, p protocol.Piece, read []byte, pipelined bool) *Exchange {
	r, request := s.tap.run, p.Of
	e := &Exchange{
		Link: s.link, Group: s.group, Size: request.Size, Pushed: d == fault.Replies, prev: r.last[s], pipelined: pipelined,
		protocol: request.Protocol, commands: protocol.Describe(request.Commands, r.id), encrypted: request.Encrypted, ping: request.Ping, settles: request.Settles,
	}
	e.label, e.wording = protocol.Label(request.Commands, r.id), s.tap.word(request.Commands, r.id)
	e.form = protocol.Form(request.Commands)
	e.access, e.ofOther = request.Access, s.ofOther
	if s.tap.add(e); !e.ping {
		r.last[s] = e
	}
	text := request.Text
	if !e.Pushed && !p.Opens && !e.encrypted { // an upload that has lasted since an earlier run
		text = string(p.Bytes)
	}
	if e.text = r.masked(text); e.Pushed {
		return e
	}
	e.read, e.hasID = r.masked(string(read[:min(len(read), maxText)])), strings.Contains(text, r.id) || strings.Contains(e.commands, idMark)
	e.movable, e.refusable, e.Refused = p.Opens && request.Movable, p.Opens && request.Refuse != nil, r.trap.isDown(s.link)
	e.mayDeadlock = p.Opens && request.Deadlock != nil
	e.oversized, e.logsIn = request.Oversized, request.LogsIn
	if e.OfClient() || e.ping {
		return e
	}
	if e.dial, s.dial = s.dial, 0; e.protocol == protocol.HTTP1 && !r.asked[s.group] { // see Tap.CloseIdle
		e.dial = 1
	}
	r.asked[s.group] = true
	return e
}
