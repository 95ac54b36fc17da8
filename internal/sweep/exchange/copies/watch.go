package copies

import (
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/internal/sweep/exchange/copies/relay"
	"github.com/distkit/dist/internal/sys/sockets"
)

// A watch finds the servers that requests reach without via. Nothing says which goroutine uses a socket, and other tests may be
// running. So it looks for a server that is used during the first requests, and never in the pauses after them.
type watch struct {
	mu       sync.Mutex
	activity *sockets.Activity // nil unless the watch is on
	timer    *time.Timer       // for the next poll; nil before the first
	requests int
	running  []*period // requests
	pause    *period   // nil if there is none now
	busy     phase
	paused   phase
}

// A period is one request, or one pause.
type period struct {
	began   time.Time
	servers map[string]bool
}

// A phase is all requests, or all pauses.
type phase struct {
	took time.Duration
	hits map[string]int // by server, in how many of them it was used
}

const (
	watchedRequests = 20
	minHits         = 4
	// minPollInterval is short enough for a connection that is dialed for one call on loopback, and then closed.
	minPollInterval = 20 * time.Microsecond
)

func (p *phase) add(ended *period) {
	p.took += time.Since(ended.began)
	if p.hits == nil {
		p.hits = make(map[string]int)
	}
	for server := range ended.servers {
		p.hits[server]++
	}
}

// start switches the watch on. Until then its other methods do nothing.
func (w *watch) start() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.activity = sockets.NewActivity()
	w.requests, w.busy, w.paused = 0, phase{}, phase{}
}

func (w *watch) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer != nil {
		w.timer.Stop()
	}
	if w.activity != nil {
		w.activity.Close()
	}
	w.activity, w.running, w.pause = nil, nil, nil
}

// begin returns a period that has none of the traffic so far. w.mu is held.
func (w *watch) begin() *period {
	w.poll()
	w.pollAfter(minPollInterval)
	return &period{began: time.Now(), servers: make(map[string]bool)}
}

func (w *watch) periods() []*period {
	if w.pause != nil {
		return []*period{w.pause}
	}
	return w.running
}

// poll adds the latest traffic to the current periods. w.mu is held.
func (w *watch) poll() {
	for _, c := range slices.DeleteFunc(w.activity.Poll(), relay.Owns) {
		for _, p := range w.periods() {
			p.servers[c.Server] = true
		}
	}
}

// pollAfter keeps polling while a period lasts, ever less often, since a held request can last for seconds. w.mu is held.
func (w *watch) pollAfter(wait time.Duration) {
	if w.timer != nil {
		w.timer.Stop()
	}
	w.timer = time.AfterFunc(wait, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if current := w.periods(); len(current) > 0 {
			w.poll()
			w.pollAfter(minPollInterval + time.Since(current[len(current)-1].began)/50)
		}
	})
}

// request notes that one begins.
func (w *watch) request() (end func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.endPause()
	if w.requests++; w.activity == nil || w.requests > watchedRequests {
		return func() {}
	}
	p := w.begin()
	w.running = append(w.running, p)
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.activity == nil {
			return
		}
		next := w.begin()
		w.busy.add(p)
		if w.running = slices.DeleteFunc(w.running, func(other *period) bool { return other == p }); len(w.running) == 0 {
			w.pause = next
		}
	}
}

// endIdle notes that a function of the test begins.
func (w *watch) endIdle() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.endPause()
}

func (w *watch) endPause() {
	if w.pause != nil {
		w.poll()
		w.paused.add(w.pause)
		w.pause = nil
	}
}

// bypassed returns the servers whose traffic would have shown in the pauses too, if it were not that of the requests.
func (w *watch) bypassed() (servers []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for server, hits := range w.busy.hits {
		expected := float64(hits) * w.paused.took.Seconds() / w.busy.took.Seconds()
		if hits >= minHits && expected >= minHits && w.paused.hits[server] == 0 {
			servers = append(servers, server)
		}
	}
	slices.Sort(servers)
	return servers
}
