package message

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/sys/sleep"
)

// A Rule says which messages a Trap catches, and what happens to them.
type Rule struct {
	fault.Args       // as for fault.LateMessage
	Nodes      []int // one of them has to be the sender or the receiver
	Loses      bool  // after its delay, a message is lost with its connection
	Random     *rand.Rand
}

// A Catch describes the first message that a Trap has caught.
type Catch struct {
	Pattern string // the one of the rule's that has matched
	Point   string
	Link    fault.Target // from the sender to the receiver
	At      time.Time
}

// Name returns the pattern, which may hide a value, unless that says nothing about the message.
func (c *Catch) Name() string {
	if strings.HasPrefix(c.Pattern, point.AnyMessage) {
		return c.Point
	}
	return c.Pattern
}

// A Trap carries out a Rule. Its owner calls Caught, then Proceed if there is a catch, and finally Close.
type Trap struct {
	watcher  *Watcher
	rule     Rule
	patterns []string
	ctx      context.Context

	sprung  chan struct{}
	proceed chan struct{}
	holds   sync.WaitGroup

	// These are guarded by the watcher's mu.
	first *Catch
	hits  int64
}

// Set arms a trap. When ctx ends, it lets all messages pass.
func (w *Watcher) Set(ctx context.Context, r Rule) *Trap {
	t := &Trap{
		watcher: w, rule: r, patterns: strings.Split(r.Message, point.Or), ctx: ctx,
		sprung: make(chan struct{}), proceed: make(chan struct{}),
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.traps = append(w.traps, t)
	return t
}

// Sprung is closed at the first catch.
func (t *Trap) Sprung() <-chan struct{} { return t.sprung }

// Caught returns the first catch. If there is none yet, it disarms the trap and returns nil.
func (t *Trap) Caught() *Catch {
	t.watcher.mu.Lock()
	defer t.watcher.mu.Unlock()
	if t.first == nil {
		t.patterns = nil
	}
	return t.first
}

// Proceed lets the fault take its course. Until then messages are only held, so that the fault is on record before a node can
// react to it.
func (t *Trap) Proceed() { close(t.proceed) }

// Hits returns the number of messages that the trap has caught.
func (t *Trap) Hits() int64 {
	t.watcher.mu.Lock()
	defer t.watcher.mu.Unlock()
	return t.hits
}

// Close removes the trap, and waits until it holds no message.
func (t *Trap) Close() {
	w := t.watcher
	w.mu.Lock()
	w.traps = slices.DeleteFunc(w.traps, func(other *Trap) bool { return other == t })
	w.mu.Unlock()
	t.holds.Wait()
}

// offer reports whether the trap catches a message. The watcher's mu is held.
func (t *Trap) offer(name string, link fault.Target) bool {
	r := &t.rule
	switch {
	case !slices.Contains(r.Nodes, link.From) && !slices.Contains(r.Nodes, link.To):
		return false
	case t.first == nil:
		return t.spring(name, link)
	case time.Since(t.first.At) >= r.Window:
		return false
	case r.Fraction > 0:
		return point.Matches(t.first.Pattern, name) && r.Random.Float64() < r.Fraction
	}
	return name == t.first.Point && link == t.first.Link
}

func (t *Trap) spring(name string, link fault.Target) bool {
	i := slices.IndexFunc(t.patterns, func(pattern string) bool { return point.Matches(pattern, name) })
	if i < 0 {
		return false
	}
	t.first = &Catch{Pattern: t.patterns[i], Point: name, Link: link, At: time.Now()}
	close(t.sprung)
	return true
}

// hold decides the fate of a message that the trap has caught, and enters it in p. The watcher's mu is held.
func (t *Trap) hold(p *Passage) fault.Hold {
	r := &t.rule
	p.Held = r.Delay + time.Duration(r.Random.Int64N(int64(r.Jitter)+1))
	p.IsLost = r.Loses
	due := p.Sent.Add(p.Held)
	t.hits++
	t.holds.Add(1)
	return func(release func(arrives bool)) {
		defer t.holds.Done()
		<-t.proceed
		sleep.For(t.ctx, time.Until(due))
		release(!r.Loses || t.ctx.Err() != nil)
	}
}
