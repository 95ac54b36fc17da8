package tap

import (
	"context"
	"slices"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/protocol"
	"github.com/distkit/dist/internal/sys/sleep"
)

// maxWithheld is how many bytes of a request a Trap buffers. Then the sender has to wait.
const maxWithheld = 16 << 20

// A Trap catches one exchange, and withholds its request or its reply. Its owner then decides what happens to the connection. The
// methods for that must be called from one goroutine, after Sprung is closed.
type Trap struct {
	tap      *Tap
	selector Selector
	way      Way

	sprung   chan struct{}
	activity chan struct{} // the connection has had traffic
	released chan struct{} // requests are no longer withheld

	// These are guarded by the tap's mu.
	matched  []*Exchange
	dials    int
	disarmed bool
	caught   *Exchange
	stream   *stream // nil if a dial was caught
	run      *run
	down     bool // the link of the caught exchange is down, or its retries are refused

	holding  bool
	aside    bool // only the caught request is withheld
	withheld []byte
	finished bool // the dialer has closed its half after the withheld bytes

	dropping   bool // replies are being dropped
	cut        bool // one has been, so nothing may follow
	quota      int  // bytes of the payload that still pass, if it is to end halfway
	replied    int  // bytes of the reply since the request was let through
	serverGone bool
}

// NewTrap returns a trap for Begin.
func (t *Tap) NewTrap(s Selector, w Way) *Trap {
	return &Trap{tap: t, selector: s, way: w, sprung: make(chan struct{}), activity: make(chan struct{}, 1), released: make(chan struct{})}
}

// Sprung is closed when the trap has caught its exchange.
func (t *Trap) Sprung() <-chan struct{} { return t.sprung }

// Caught returns the exchange that the trap has caught. If there is none yet, it disarms the trap and returns nil.
func (t *Trap) Caught() *Exchange {
	t.tap.mu.Lock()
	defer t.tap.mu.Unlock()
	t.disarmed = true
	return t.caught
}

// Repeated reports whether a node has sent the command of the caught exchange again. Call it before the run ends.
func (t *Trap) Repeated() bool { return t.RepeatedBy(time.Now()) }

// RepeatedBy is like Repeated, up to a time.
func (t *Trap) RepeatedBy(end time.Time) bool {
	t.tap.mu.Lock()
	defer t.tap.mu.Unlock()
	return slices.ContainsFunc(t.run.Exchanges, func(e *Exchange) bool {
		isLater := e.number > t.caught.number && !e.At.After(end)
		return isLater && t.selector.script.sameCommand(t.caught, e)
	})
}

// offer springs the trap, which may be nil, if e is the selected exchange. request is nil if that has passed already.
func (t *Trap) offer(s *stream, e *Exchange, request *protocol.Request) (sprung bool) {
	if t == nil || t.disarmed || t.way == Refused || slices.Contains(t.matched, e) || !t.selector.matches(e) {
		return false
	}
	t.matched = append(t.matched, e)
	cannotRefuse := t.way.IsRefusal() && (request == nil || !e.canRefuse(t.way))
	if len(t.matched) <= t.selector.skip || cannotRefuse {
		return false
	}
	t.stream, s.trap = s, t
	switch {
	case t.way.IsRefusal():
		s.refuse(request, t.way)
		t.down = t.way == RepeatedError
	case t.way == PartialRequest:
		t.quota = t.selector.reply.upload / 2
	case e.movable && request != nil:
		t.holding, t.aside = true, true
	default:
		t.dropping, t.holding = t.way.LosesReply(), !t.way.LosesReply()
	}
	if t.way == PartialReply {
		t.quota = t.selector.reply.payload / 2
	}
	t.spring(e)
	return true
}

// offerDial springs the trap, which may be nil, if a dial to a group is the one that it is to refuse.
func (t *Trap) offerDial(link fault.Target, group string) {
	if t == nil || t.disarmed || t.way != Refused || group != t.selector.model.Group {
		return
	}
	if t.dials++; t.dials >= t.selector.model.dial {
		e := *t.selector.model
		e.Link, e.Refused, t.down = link, true, true
		t.tap.add(&e)
		t.spring(&e)
	}
}

func (t *Trap) spring(e *Exchange) {
	t.caught, t.disarmed, t.run = e, true, t.tap.run
	close(t.sprung)
}

// isDown reports whether a link is in the outage of the trap, which may be nil.
func (t *Trap) isDown(link fault.Target) bool {
	return t != nil && t.down && !t.way.IsRefusal() && link == t.caught.Link
}

// request, reply and closed are the filter of the caught connection. The tap's mu is held.
func (t *Trap) request(p protocol.Piece, out *outbox) {
	if t.holding && len(t.withheld) > maxWithheld {
		t.tap.mu.Unlock()
		<-t.released
		t.tap.mu.Lock()
	}
	isHalved := t.way == PartialRequest && t.quota > 0 && t.run.exchanges[p.Of] == t.caught
	switch {
	case isHalved && isUpload(p):
		n := min(t.quota, len(p.Bytes))
		out.add(fault.Requests, p.Bytes[:n])
		t.quota -= n
		t.holding = t.quota == 0
	case t.holding && (!t.aside || t.run.exchanges[p.Of] == t.caught):
		t.withheld = append(t.withheld, p.Bytes...)
	default:
		out.add(fault.Requests, p.Bytes)
	}
}

func (t *Trap) reply(p protocol.Piece, out *outbox) {
	e, b := t.run.exchanges[p.Of], p.Bytes
	if e == t.caught || p.Of != nil && p.Of.Protocol == "" { // in an unknown protocol, it may be any of the next replies
		t.replied += len(b)
	}
	switch {
	case !t.dropping:
	case t.cut, !t.way.LosesReply():
		b, t.cut = nil, true
	case p.Of == nil, e != nil && e.number < t.caught.number: // an upload needs its window updates
	case e == t.caught && t.quota > 0 && !p.Payload:
	case e == t.caught && t.quota > len(b):
		t.quota -= len(b)
	case e == t.caught:
		b, t.cut = b[:t.quota], true
	default:
		b, t.cut = nil, true
	}
	out.add(fault.Replies, b)
}

func (t *Trap) closed(d fault.Direction) (pass bool) {
	t.signal()
	if d == fault.Replies {
		t.serverGone = true
		return !t.dropping
	}
	t.finished = t.holding && !t.dropping
	return !t.holding && (t.way.LosesReply() || !t.dropping)
}

func (t *Trap) signal() {
	select {
	case t.activity <- struct{}{}:
	default:
	}
}

// await returns when the connection has been silent for as long as silence says, or after limit. silence is called with the tap's
// mu held, after each activity.
func (t *Trap) await(ctx context.Context, limit time.Duration, silence func() time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		t.tap.mu.Lock()
		d := silence()
		t.tap.mu.Unlock()
		select {
		case <-t.activity:
		case <-time.After(d):
			return
		case <-ctx.Done():
			return
		}
	}
}

// Isolate returns when the requests before the caught one have been passed on, or after limit. If others may overtake it, they
// get the time to finish, so that the fault of the connection hits only this one. Call it first.
func (t *Trap) Isolate(ctx context.Context, limit time.Duration) {
	t.await(ctx, limit, func() time.Duration {
		if t.stream != nil && t.stream.sending[fault.Requests] {
			return limit
		}
		return 0
	})
	if !t.aside { // only this goroutine changes it from now on
		return
	}
	sleep.For(ctx, t.selector.reply.others)
	t.tap.mu.Lock()
	t.aside, t.dropping = false, t.way.LosesReply()
	t.tap.mu.Unlock()
	if t.way.LosesReply() {
		t.forward(limit)
	}
}

// AwaitReply returns when the server has acted on the request, as far as the trap can tell, or after limit.
func (t *Trap) AwaitReply(ctx context.Context, limit time.Duration) {
	want := t.selector.reply
	t.await(ctx, limit, func() time.Duration {
		switch {
		case t.stream.sending[fault.Replies] && t.way == PartialReply:
			return limit
		case t.serverGone, want.size > 0 && t.replied >= want.size:
			return 0
		case t.replied == 0 && !t.cut && want.certain:
			return limit
		}
		return want.silence
	})
}

// AwaitHalf returns when the server has had time to read the first half of the request, or after limit.
func (t *Trap) AwaitHalf(ctx context.Context, limit time.Duration) {
	t.await(ctx, limit, func() time.Duration {
		if t.holding && !t.stream.sending[fault.Requests] {
			return 0
		}
		return limit
	})
	sleep.For(ctx, minSilence)
}

// End closes the connection. Whatever is withheld is lost.
func (t *Trap) End(reset bool) {
	t.stream.conn.End(reset)
	t.tap.mu.Lock()
	defer t.tap.mu.Unlock()
	t.release()
}

// release stops withholding requests. The tap's mu is held.
func (t *Trap) release() {
	if t.holding {
		t.holding, t.withheld = false, nil
		close(t.released)
	}
}

// SetOutage begins or ends an outage, in which each request between the two nodes resets its connection, and each dial is
// refused. The outage of RepeatedError begins by itself, and refuses only the retries of the caught exchange.
func (t *Trap) SetOutage(down bool) {
	t.tap.mu.Lock()
	defer t.tap.mu.Unlock()
	t.down = down
}

// Abandon waits for the rest of the request, and resets the dialer's end.
func (t *Trap) Abandon(ctx context.Context) {
	t.await(ctx, maxSilence, func() time.Duration { return minSilence })
	t.tap.mu.Lock()
	t.dropping = true
	t.tap.mu.Unlock()
	t.stream.conn.Abandon()
}

// Deliver passes the withheld request on, and waits as AwaitReply does. The connection then works as before, or is
// closed after Abandon.
func (t *Trap) Deliver(ctx context.Context, limit time.Duration) {
	t.forward(limit)
	t.AwaitReply(ctx, limit)
	if t.way == Late {
		t.End(true)
	}
}

// forward sends what is withheld, and lets all later requests pass.
func (t *Trap) forward(limit time.Duration) {
	stuck := time.AfterFunc(limit, func() { t.End(true) }) // the server may not read
	t.tap.mu.Lock()
	t.replied = 0
	for len(t.withheld) > 0 {
		b := t.withheld
		t.withheld = nil
		t.tap.mu.Unlock()
		t.stream.conn.Send(fault.Requests, b)
		t.tap.mu.Lock()
	}
	t.release()
	finished := t.finished
	t.tap.mu.Unlock()
	if finished {
		t.stream.conn.Send(fault.Requests, nil)
	}
	stuck.Stop()
}
