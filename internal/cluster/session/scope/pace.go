package scope

import (
	"context"
	"sync"
	"time"
)

// A Pace throttles the clients of a trial while its faults do not need their operations. Client operations take most of a trial's
// CPU time, so throttling lets a machine run more trials, and time their faults better.
//
// A Pace is a token bucket in which each answer costs a token. All clients may start while the bucket has a token, so their
// operations still overlap. The zero Pace throttles no client. A Pace is safe for concurrent use.
type Pace struct {
	mu       sync.Mutex
	limits   int // calls of Limit, Hurry, Halt and Doze that have not ended
	hurries  int
	halts    int
	dozes    int
	awake    time.Duration // see Doze
	thin     time.Duration // see Thin; 0 before that
	refilled time.Time
	empty    time.Time     // the time at which the bucket has zero tokens; it fills from then on
	changed  chan struct{} // closed when clients may start sooner; nil if no client is waiting
}

// bucket returns the time in which the bucket gains one token, and the time in which it fills.
func (p *Pace) bucket() (token, capacity time.Duration) {
	if p.thin > 0 {
		return p.thin, 2 * p.thin
	}
	const usual = 30 * time.Millisecond
	return usual, 10 * usual
}

// Thin leaves the clients only one token in each interval, and charges them for errors too.
func (p *Pace) Thin(interval time.Duration) { p.change(func() { p.thin = interval }) }

// Limit begins to pace the clients, until end is called.
func (p *Pace) Limit() (end func()) { return p.during(&p.limits) }

// Hurry lets writers run at full speed until end is called. Each write earns a token for a read.
func (p *Pace) Hurry() (end func()) { return p.during(&p.hurries) }

// Halt lets no operation start until end is called.
func (p *Pace) Halt() (end func()) { return p.during(&p.halts) }

// Doze is like Halt, except while clients hurry, and for some time after each Refill.
func (p *Pace) Doze(after time.Duration) (end func()) {
	p.change(func() { p.awake = after })
	return p.during(&p.dozes)
}

func (p *Pace) during(count *int) (end func()) {
	p.change(func() { *count++ })
	return func() { p.change(func() { *count-- }) }
}

// Refill fills the bucket, after an event whose effects the clients should observe.
func (p *Pace) Refill() { p.change(func() { p.empty, p.refilled = time.Time{}, time.Now() }) }

// Answered accounts for an operation that has succeeded.
func (p *Pace) Answered(wrote bool) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.charge(wrote && p.hurries > 0)
}

// Failed accounts for an operation that has not succeeded.
func (p *Pace) Failed() {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.thin > 0 {
		p.charge(false)
	}
}

// charge takes a token, or adds one that has been earned. p.mu is held.
func (p *Pace) charge(earns bool) {
	token, capacity := p.bucket()
	if full := time.Now().Add(-capacity); p.empty.Before(full) || p.limits == 0 {
		p.empty = full
	}
	if earns {
		p.empty = p.empty.Add(-token)
		p.wake()
	} else if p.empty = p.empty.Add(token); time.Until(p.empty) > capacity {
		p.empty = time.Now().Add(capacity) // many clients have started on the last token
	}
}

func (p *Pace) change(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
	p.wake()
}

func (p *Pace) wake() {
	if p.changed != nil {
		close(p.changed)
		p.changed = nil
	}
}

// Wait returns when a client may start an operation, or when ctx ends.
func (p *Pace) Wait(ctx context.Context, writer bool) {
	for ctx.Err() == nil {
		p.mu.Lock()
		wait := time.Until(p.empty)
		if p.halts > 0 || p.dozes > 0 && p.hurries == 0 && time.Since(p.refilled) >= p.awake {
			wait = time.Hour
		} else if wait <= 0 || p.limits == 0 || writer && p.hurries > 0 {
			p.mu.Unlock()
			return
		}
		if p.changed == nil {
			p.changed = make(chan struct{})
		}
		changed := p.changed
		p.mu.Unlock()
		select {
		case <-time.After(wait):
		case <-changed:
		case <-ctx.Done():
		}
	}
}
