package fault

import (
	"slices"
	"sync"
	"sync/atomic"
)

// An Effect is a set of things that faults do to traffic.
type Effect uint8

// The effects.
const (
	Held       Effect = 1 << iota // stopped at a cut
	Slowed                        // queued because of a delay or a bandwidth limit
	Dropped                       // dropped at random
	Broken                        // reset
	Reordered                     // overtaken by later datagrams
	Duplicated                    // delivered twice
)

// A Meter attributes what a network does to traffic to the ops that have caused it. The
// network knows only the state of each link, which several ops may share. The zero Meter is
// ready for use, and safe for concurrent use.
type Meter struct {
	surveys atomic.Bool // each new connection reads it, so it needs no lock
	// These are read for each message; see HasHeard.
	listens, heardNode, heardClient atomic.Bool
	isUsed                          atomic.Bool // see IsUsed

	mu     sync.Mutex
	links  map[Target][]*Entry
	hits   map[int]*int64  // by op
	dialed map[Target]bool // see Survey; nil until then
	work   workLog
}

// Counted holds the counters that have already counted a connection, so that each counts it only once. The Meter's mutex guards
// it.
type Counted struct{ by []*int64 }

// Clear forgets all ops. A network and its connections outlive a test, and the next test uses the
// same IDs.
func (m *Meter) Clear() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.links, m.hits, m.work = nil, nil, workLog{}
	m.listens.Store(false)
	m.heardNode.Store(false)
	m.heardClient.Store(false)
}

// counter returns the hit counter of an op. m.mu is held.
func (m *Meter) counter(op int) *int64 {
	if m.hits == nil {
		m.hits = make(map[int]*int64)
	}
	if m.hits[op] == nil {
		m.hits[op] = new(int64)
	}
	return m.hits[op]
}

// Watch sets the ops that get hits from now on.
func (m *Meter) Watch(active Ledger) {
	links := make(map[Target][]*Entry)
	for i, e := range active {
		for _, t := range e.Targets {
			links[t] = append(links[t], &active[i])
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.work.credit(m.links)
	m.links = links
	m.listens.Store(len(links) > 0)
}

// Listen makes the meter hear messages although no op is active, until the next call of Watch or Clear.
func (m *Meter) Listen() { m.listens.Store(true) }

// Hear notes a message on any link. A sender that is not known counts as a node.
func (m *Meter) Hear(link Target) {
	m.noteUse()
	m.Sent(link)
	heard := &m.heardNode
	if link.From == Client || link.To == Client {
		heard = &m.heardClient
	}
	if m.listens.Load() && !heard.Load() {
		heard.Store(true)
	}
}

// IsUsed reports whether any link has ever carried a message or a new connection, even in an earlier test.
func (m *Meter) IsUsed() bool { return m.isUsed.Load() }

func (m *Meter) noteUse() {
	if !m.IsUsed() { // a store for each message would pass the line of the cache from core to core
		m.isUsed.Store(true)
	}
}

// HasHeard reports whether nodes have sent each other anything while an op was active, or since Listen. With withClient, the
// messages of the client and to it count too.
func (m *Meter) HasHeard(withClient bool) bool {
	return m.heardNode.Load() || withClient && m.heardClient.Load()
}

// Hit counts an effect on a connection, or on a datagram if c is nil. A link end with an index below Client stands for any node:
// the sender may have closed its socket before it was identified.
func (m *Meter) Hit(link Target, effect Effect, c *Counted) {
	if c == nil {
		c = new(Counted)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	entries := m.links[link]
	if link.From < Client || link.To < Client {
		for t, more := range m.links {
			if !t.OfClient() && (t.From == link.From || t.To == link.To) {
				entries = append(entries, more...)
			}
		}
	}
	for _, e := range entries {
		if hits := m.counter(e.Op.ID); e.Kind.Effect&effect != 0 && !slices.Contains(c.by, hits) {
			*hits++
			c.by = append(c.by, hits)
		}
	}
}

// Hits returns the count of an op, by its ID.
func (m *Meter) Hits(op int) int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return *m.counter(op)
}

// SparesIdle reports whether a link has a Busy op, and no op that resets connections without being Busy.
func (m *Meter) SparesIdle(link Target) (spares bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, e := range m.links[link] {
		if e.Kind.Effect&Broken != 0 && !e.Op.Busy {
			return false
		}
		spares = spares || e.Op.Busy
	}
	return spares
}

// Survey makes the network record from now on which node dials which, at some cost to each new connection. It returns a function
// that reports whether a link's From has dialed its To since then.
func (m *Meter) Survey() (dialed func(Target) bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dialed = make(map[Target]bool)
	m.surveys.Store(true)
	return func(link Target) bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.dialed[link]
	}
}

// Surveys reports whether Survey has been called.
func (m *Meter) Surveys() bool { return m.surveys.Load() }

// Dial notes a connection, or a flow of datagrams.
func (m *Meter) Dial(link Target) {
	if m.noteUse(); !m.Surveys() {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dialed[link] = true
}
