package exchange

import (
	"context"
	"slices"
	"time"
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
	matched    []*Exchange
	disarmed   bool
	down       bool // the link of the caught exchange is down
	stream     *stream
	holding    bool
	withheld   []byte
	finished   bool // the dialer has closed its half after the withheld bytes
	dropping   bool // replies are being dropped
	replied    int  // bytes of replies since the request was let through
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
	if t.stream == nil {
		t.disarmed = true
		return nil
	}
	return t.matched[len(t.matched)-1]
}

// offer springs the trap, which may be nil, if the stream's latest exchange is the selected exchange.
func (t *Trap) offer(s *stream) {
	if t == nil || t.disarmed || t.stream != nil || slices.Contains(t.matched, s.last) || !t.selector.matches(s.last) {
		return
	}
	t.matched = append(t.matched, s.last)
	if len(t.matched) > t.selector.skip {
		t.stream, s.trap = s, t
		t.dropping, t.holding = t.way.LosesReply(), !t.way.LosesReply()
		close(t.sprung)
	}
}

// refuses reports whether e runs into the outage of the trap, which may be nil.
func (t *Trap) refuses(e *Exchange) bool {
	return t != nil && t.down && e.Link == t.stream.last.Link
}

// request and reply are the filter of the caught connection. The tap's mu is held.
func (t *Trap) request(b []byte) (pass bool) {
	t.signal()
	if t.holding && len(t.withheld) > maxWithheld {
		t.tap.mu.Unlock()
		<-t.released
		t.tap.mu.Lock()
	}
	if t.holding {
		t.withheld = append(t.withheld, b...)
		t.finished = len(b) == 0 && !t.dropping
	}
	return !t.holding && (len(b) > 0 || t.way.LosesReply() || !t.dropping)
}

func (t *Trap) reply(b []byte) (pass bool) {
	t.signal()
	t.serverGone = len(b) == 0
	t.replied += len(b)
	return !t.dropping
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

// AwaitReply returns when the server has acted on the request, as far as the trap can tell, or after limit.
func (t *Trap) AwaitReply(ctx context.Context, limit time.Duration) {
	want := t.selector.reply
	t.await(ctx, limit, func() time.Duration {
		switch {
		case t.serverGone, want.size > 0 && t.replied >= want.size:
			return 0
		case t.replied == 0 && want.certain:
			return limit
		}
		return want.silence
	})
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

// SetOutage begins or ends an outage, in which each request between the two nodes resets its connection.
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
	stuck := time.AfterFunc(limit, func() { t.End(true) }) // the server may not read
	t.tap.mu.Lock()
	t.replied = 0
	for len(t.withheld) > 0 {
		b := t.withheld
		t.withheld = nil
		t.tap.mu.Unlock()
		t.stream.conn.Send(b)
		t.tap.mu.Lock()
	}
	t.release()
	left, finished := t.dropping, t.finished
	t.tap.mu.Unlock()
	if finished {
		t.stream.conn.Send(nil)
	}
	stuck.Stop()
	t.AwaitReply(ctx, limit)
	if left {
		t.End(true)
	}
}
