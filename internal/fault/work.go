package fault

// This file tells a fault that the system has done without from one during which nothing has happened. Neither has hits.

// A workLog records which nodes have worked while which ops were active.
type workLog struct {
	// Since the active ops last changed.
	busy      map[int]bool // by node
	hasServed bool         // some node has answered the test

	atEnds, forTest map[int]bool // by op: a node at one of its links has been busy; the test has had an answer
}

// credit passes the recent work on to the ops that were active meanwhile. It leaves out the faults of the client, which has to feel
// those itself.
func (w *workLog) credit(links map[Target][]*Entry) {
	if len(w.busy) == 0 {
		return
	}
	if w.atEnds == nil {
		w.atEnds, w.forTest = make(map[int]bool), make(map[int]bool)
	}
	for link, entries := range links {
		for _, e := range entries {
			id := e.Op.ID
			w.atEnds[id] = w.atEnds[id] || !link.OfClient() && (w.busy[link.From] || w.busy[link.To])
			w.forTest[id] = w.forTest[id] || w.hasServed
		}
	}
	clear(w.busy)
	w.hasServed = false
}

// Sent notes that data has been sent on a link. A receiver that is not known counts as the client.
func (m *Meter) Sent(link Target) {
	if link.From <= Client || !m.listens.Load() {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.work.busy == nil {
		m.work.busy = make(map[int]bool)
	}
	m.work.busy[link.From] = true
	m.work.hasServed = m.work.hasServed || link.To <= Client
}

// Called notes that the test uses a node without the network, as by calling a function there.
func (m *Meter) Called(node int) { m.Sent(Target{From: node, To: Client}) }

// WasWithstood reports whether the system has served the test while an op was active, with work by a node at one of its links.
func (m *Meter) WasWithstood(op int) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.work.credit(m.links)
	return m.work.atEnds[op] && m.work.forTest[op]
}
