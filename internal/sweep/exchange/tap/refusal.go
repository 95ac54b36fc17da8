package tap

import (
	"slices"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/protocol"
)

// This file makes servers refuse requests.

// A refusal replaces the pieces of one request and of its reply.
type refusal struct {
	protocol.Refusal // is valid from the opening piece on
	begin            func(opening []byte) protocol.Refusal
}

// refuse makes a request fail in one of the ways that are refusals. Its opening piece is yet to be sifted.
func (s *stream) refuse(r *protocol.Request, w Way) {
	if s.refusals == nil || len(s.refusals) == MaxExchanges { // the earlier ones have long been answered
		s.refusals = make(map[*protocol.Request]*refusal)
	}
	s.refusals[r] = &refusal{begin: r.Refuse}
	if w == Deadlock {
		s.refusals[r].begin = r.Deadlock
	}
}

func (r *refusal) sift(d fault.Direction, p protocol.Piece, out *outbox) {
	switch {
	case d == fault.Replies && r.Rewrite != nil:
		out.add(d, r.Rewrite(p.Bytes))
	case d == fault.Requests && p.Opens:
		r.Refusal = r.begin(p.Bytes)
		out.add(fault.Replies, r.Answer)
		out.add(fault.Requests, r.Forward)
	case d == fault.Replies, r.KeepRest:
		out.add(d, p.Bytes)
	}
}

// canRefuse reports whether the protocol has the error of a way for the request.
func (e *Exchange) canRefuse(w Way) bool {
	if w == Deadlock {
		return e.mayDeadlock
	}
	return e.refusable
}

// refusesAgain reports whether the trap, which may be nil, refuses e as a retry of the caught exchange.
func (t *Trap) refusesAgain(e *Exchange) bool {
	if t == nil || t.way != RepeatedError || !t.down {
		return false
	}
	return e.refusable && e.Link.From == t.caught.Link.From && t.selector.script.isRetry(t.caught, e)
}

// isRetry reports whether e may be another try of an earlier exchange. A retry has the same command, but need not have the same
// bytes. The request's other turns with that command are no retries, if they can be told apart.
func (s *Script) isRetry(earlier, e *Exchange) bool {
	if !s.sameCommand(earlier, e) {
		return false
	}
	isOtherTurn := func(textOf func(*Exchange) string) bool {
		return textOf(e) != textOf(earlier) && slices.ContainsFunc(s.Turns, func(t *Turn) bool { return textOf(t.Exchange) == textOf(e) })
	}
	return !isOtherTurn(func(x *Exchange) string { return x.label + x.text }) && !isOtherTurn(func(x *Exchange) string { return s.name(x).text })
}
