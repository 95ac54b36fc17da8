package protocol

import (
	"cmp"
	"slices"
	"time"

	"github.com/distkit/dist/internal/fault"
)

// Large is the size in bytes from which a request of an unknown protocol may take several writes.
const Large = 1024

// A Piece is a run of bytes that belong to one message.
type Piece struct {
	Bytes []byte
	// Of is the request that the bytes are part of, or reply to. It is nil for what concerns only the connection, such as a
	// window update, and for the beginning of a message that cannot be named yet.
	Of      *Request
	Opens   bool // it is the first piece of Of
	Payload bool // it has rows or a body, which the receiver may use before the message is complete
}

// A Splitter follows one connection. The zero Splitter is ready for use.
type Splitter struct {
	// Impatient says not to wait for more bytes in the hope of recognizing a protocol.
	Impatient bool

	protocol protocol
	parser   parser // nil while the protocol is unknown
	halves   [2]half

	encrypted bool
	misled    bool // the server has replied to what the parser took for half a request
	last      *Request
	replied   bool // since last
}

// A half is the state of one direction.
type half struct {
	passed []byte // the beginning of the next frame, which was flushed
	rest   frame  // what is still to come of the current frame
}

// Split cuts the next bytes of one direction into pieces. It returns as rest the beginning of a frame that it cannot describe
// yet. Pass that again when more has arrived, or with flush after [Splitter.WaitTimeout]; then there is no rest.
func (s *Splitter) Split(d fault.Direction, b []byte, flush bool) (pieces []Piece, rest []byte) {
	if d == fault.Replies && s.halves[fault.Requests].passed != nil {
		s.giveUp()
		s.misled = true
	}
	if s.parser == nil && d == fault.Requests && s.recognize(b) && !flush {
		return nil, b
	}
	for h := &s.halves[d]; len(b) > 0; {
		if h.rest.size == 0 {
			h.rest = s.next(d, b)
		}
		switch {
		case h.rest == short && flush:
			h.passed = append(h.passed, b...)
			return append(pieces, Piece{Bytes: b}), nil
		case h.rest == short:
			return pieces, b
		}
		p := h.rest.take(b)
		pieces = append(pieces, p)
		b = b[len(p.Bytes):]
	}
	return pieces, nil
}

// take returns the frame's next piece, with which b begins, and leaves in f what is still to come.
func (f *frame) take(b []byte) Piece {
	n := min(cmp.Or(f.header, f.size), len(b))
	p := Piece{Bytes: b[:n], Of: f.of, Opens: f.opens, Payload: f.payload && f.header == 0}
	f.skip(n)
	f.opens = false
	return p
}

func (f *frame) skip(n int) {
	f.size -= n
	f.header = max(f.header-n, 0)
}

// CatchUp reads what the connection has carried while the splitter was not following it.
func (s *Splitter) CatchUp(past []fault.Burst) {
	f := Follower{splitter: *s}
	for _, b := range past {
		f.Follow(b.Direction, b.Bytes)
	}
	for _, d := range []fault.Direction{fault.Replies, fault.Requests} {
		if f.rests[d] != nil {
			f.splitter.Split(d, f.rests[d], true)
		}
	}
	f.splitter.Impatient = s.Impatient
	*s = f.splitter
}

// WaitTimeout returns how long to wait for what follows the rest.
func (s *Splitter) WaitTimeout() time.Duration { return cmp.Or(s.protocol.timeout, usualTimeout/4) }

// recognize looks for a protocol in which b begins a request. It reports whether more bytes could reveal one.
func (s *Splitter) recognize(b []byte) (wait bool) {
	if s.encrypted || s.misled || isTLS(b) || s.isUploading() {
		return false
	}
	for _, p := range protocols {
		if p.begins(b) {
			s.protocol, s.parser = p, p.parser()
			return false
		}
	}
	return len(b) < Large && !s.Impatient
}

func (s *Splitter) giveUp() { s.protocol, s.parser, s.halves = protocol{}, nil, [2]half{} }

// next describes the frame that b begins or, if its beginning was flushed, continues.
func (s *Splitter) next(d fault.Direction, b []byte) frame {
	f := s.parse(d, b)
	if f == confused {
		s.giveUp()
		f = s.unknown(d, b)
	}
	if f.opens {
		f.of.Protocol, f.of.Access.Atomic = s.protocol.name, s.protocol.atomic
	}
	if d == fault.Replies {
		s.replied = true
	} else if f.opens {
		s.last, s.replied = f.of, false
	}
	return f
}

func (s *Splitter) parse(d fault.Direction, b []byte) frame {
	if s.parser == nil {
		return confused
	}
	h, parse := &s.halves[d], s.parser.request
	if d == fault.Replies {
		parse = s.parser.reply
	}
	if h.passed != nil {
		b = slices.Concat(h.passed, b)
	}
	f := parse(b)
	switch {
	case f == short:
		return f
	case f.size <= len(h.passed):
		return confused
	case f.opens && d == fault.Requests:
		if f.of.Size = f.size; h.passed != nil {
			if f.of.Refuse != nil && f.size > window {
				f.of.Oversized = true
			}
			f.of.Refuse, f.of.Deadlock, f.of.Movable = nil, nil, false
		}
	}
	f.skip(len(h.passed))
	h.passed = nil
	return f
}

// unknown takes one read for a request, and all that comes back before the next for its reply.
func (s *Splitter) unknown(d fault.Direction, b []byte) frame {
	s.encrypted = s.encrypted || isTLS(b)
	if d == fault.Replies {
		s.last = cmp.Or(s.last, &Request{Encrypted: s.encrypted})
		return frame{size: len(b), of: s.last, payload: true}
	}
	if s.isUploading() {
		return frame{size: len(b), of: s.last}
	}
	r := &Request{Size: len(b), Encrypted: s.encrypted}
	if !s.encrypted {
		r.Text = string(b[:min(len(b), window)])
	}
	return opening(len(b), r)
}

// isUploading reports whether the next read probably continues a request of an unknown protocol.
func (s *Splitter) isUploading() bool {
	return s.last != nil && s.last.Protocol == "" && s.last.Size >= Large && !s.replied
}

// isTLS reports whether b begins with the header of a TLS record (RFC 8446, section 5.1).
func isTLS(b []byte) bool {
	return len(b) > 5 && 20 <= b[0] && b[0] <= 23 && b[1] == 3 && 1 <= b[2] && b[2] <= 3
}

// A Follower is like a Splitter, for bytes that are passed on without waiting for it. A message is reported with the bytes that
// complete its head. The zero Follower is ready for use.
type Follower struct {
	splitter Splitter
	rests    [2][]byte
}

// Follow cuts the next bytes of one direction into pieces, which may begin with earlier bytes. It does not keep b.
func (f *Follower) Follow(d fault.Direction, b []byte) []Piece {
	owned := f.rests[d] != nil
	if owned {
		b = append(f.rests[d], b...)
	}
	f.splitter.Impatient = true
	pieces, rest := f.splitter.Split(d, b, false)
	if !owned || pieces != nil { // a large message is not copied for each of its reads
		rest = slices.Clone(rest)
	}
	f.rests[d] = rest
	return pieces
}

// IsHTTP reports whether the connection is known to speak any version of HTTP.
func (f *Follower) IsHTTP() bool {
	return f.splitter.protocol.name == HTTP1 || f.splitter.protocol.name == HTTP2
}
