package message

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/internal/failure/traffic"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
)

// A Watcher sees the connections that are passed to Open. It is safe for concurrent use.
type Watcher struct {
	Name Namer // must be set before the first Open

	nodes     []fault.Node
	remembers bool

	mu       sync.Mutex           // also guards the connections and the traps
	points   map[string]time.Time // when each was last passed
	count    int
	traps    []*Trap
	passages []Passage
}

// NewWatcher returns a Watcher for a cluster with these nodes. Unless it remembers, it has no Passages.
func NewWatcher(nodes []fault.Node, remembers bool) *Watcher {
	return &Watcher{nodes: nodes, remembers: remembers, points: make(map[string]time.Time)}
}

// Points returns the points of the messages between nodes so far, up to point.Max.
func (w *Watcher) Points() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Collect(maps.Keys(w.points))
}

// HasPassed reports whether a message has matched a pattern since some time.
func (w *Watcher) HasPassed(pattern string, since time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for name, last := range w.points {
		if last.After(since) && point.Matches(pattern, name) {
			return true
		}
	}
	return false
}

// Count returns the number of reads so far, which is a measure of what the traffic costs.
func (w *Watcher) Count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.count
}

// Passages returns the latest messages in order, up to traffic.Max, those of the test's clients included.
func (w *Watcher) Passages() []Passage {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.passages)
}

// Open implements the Open function of a fault.Watch.
func (w *Watcher) Open(link fault.Target, past []fault.Burst) fault.Gate {
	c := &connection{watcher: w, reader: Reader{Name: w.Name}, links: [2]fault.Target{link, {From: link.To, To: link.From}}}
	for _, b := range past {
		c.reader.Read(b.Direction, b.Bytes, time.Time{})
	}
	return c.gate
}

// A connection has its arrays by direction.
type connection struct {
	watcher *Watcher
	reader  Reader
	links   [2]fault.Target
	spared  [2]time.Time // until then no trap catches anything
}

// drainTime is how long it may take to pass on what has queued up behind a late message. That is late already.
const drainTime = 100 * time.Millisecond

// gate is a fault.Gate. All messages of one read share their fate, as those of one TCP segment do.
func (c *connection) gate(d fault.Direction, b []byte) (hold fault.Hold) {
	w := c.watcher
	w.mu.Lock()
	defer w.mu.Unlock()
	w.count++
	p := Passage{Link: c.links[d], Sent: time.Now()}
	messages := c.reader.Read(d, b, p.Sent)
	for _, m := range messages {
		name := w.pass(m, p.Link)
		if name == "" || p.Sent.Before(c.spared[d]) {
			continue
		}
		catches := func(t *Trap) bool { // a plan may be older than the names
			return t.offer(name, p.Link) || m.Usual != "" && t.offer(w.pointOf(m.Usual, p.Link), p.Link)
		}
		if i := slices.IndexFunc(w.traps, catches); i >= 0 {
			hold = w.traps[i].hold(&p)
			c.spared[d] = p.Sent.Add(p.Held + drainTime)
		}
	}
	for _, p.Message = range messages {
		w.remember(p)
	}
	return hold
}

// pass notes the point of a message, and returns it; "" if the message has none.
func (w *Watcher) pass(m Message, link fault.Target) string {
	if m.IsPing || min(link.From, link.To) <= fault.Client || link.From == link.To {
		return ""
	}
	name := w.pointOf(m.Label, link)
	if _, isKnown := w.points[name]; isKnown || len(w.points) < point.Max {
		w.points[name] = time.Now()
	}
	return name
}

func (w *Watcher) pointOf(label string, link fault.Target) string {
	return point.Message(label, w.nodes[link.From].Group, w.nodes[link.To].Group)
}

func (w *Watcher) remember(p Passage) {
	if !w.remembers || min(p.Link.From, p.Link.To) < fault.Client {
		return
	}
	if len(w.passages) == traffic.Max {
		w.passages = w.passages[1:]
	}
	w.passages = append(w.passages, p)
}
