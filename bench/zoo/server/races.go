package main

import (
	"log"
	"sync"
	"sync/atomic"
	"time"
)

// This file has the code with planted races. Each window is a few instructions wide. Two requests on two cores
// would meet in such a window within seconds, so the races that need no fault are triggered only if several
// whole requests pass through the window.

// auditEvery says which requests get a ticket and an arena.
const auditEvery = 8

// tickets number requests, so that a leader can refuse to carry one out twice.
type tickets struct {
	last atomic.Int64
	used [1024]int64 // only the node's loop uses these
}

func (t *tickets) take() int64 {
	if bug("ticket-not-atomic") {
		ticket := t.last.Load() + 1
		t.last.Store(ticket)
		return ticket
	}
	return t.last.Add(1)
}

// redeem reports whether a ticket is new.
func (t *tickets) redeem(ticket int64) bool {
	slot := &t.used[ticket%int64(len(t.used))]
	isNew := *slot != ticket
	*slot = ticket
	return isNew
}

// buffers are used in turn.
var buffers struct {
	turn atomic.Uint32
	ring [auditEvery]struct {
		busy atomic.Bool
		data []byte
	}
}

// render returns the bytes of an answer.
func render(body string) []byte {
	b := &buffers.ring[buffers.turn.Add(1)%auditEvery]
	if !b.busy.CompareAndSwap(false, true) {
		return []byte(body)
	}
	b.data = append(b.data[:0], body...)
	data, answer := b.data, make([]byte, len(body))
	if bug("buffer-reused-early") {
		b.busy.Store(false)
	} else {
		defer b.busy.Store(false)
	}
	copy(answer, data)
	return answer
}

// An arena is shared by two requests, and freed by the last of them.
type arena struct {
	users atomic.Int32
	freed atomic.Bool
}

// arenas hands them out.
type arenas struct {
	mu   sync.Mutex
	half *arena // an arena that has only one user so far
}

func (all *arenas) acquire() *arena {
	all.mu.Lock()
	defer all.mu.Unlock()
	a := all.half
	if all.half = nil; a == nil {
		a = new(arena)
		a.users.Store(2)
		all.half = a
	}
	return a
}

func (a *arena) release() {
	users := a.users.Add(-1)
	if bug("refcount-read-again") {
		users = a.users.Load()
	}
	if users == 0 && a.freed.Swap(true) {
		log.Fatal("an arena was freed twice")
	}
}

// A tenure is a node's term as leader, as seen by the goroutines outside its loop.
type tenure struct {
	mu      sync.Mutex
	beats   atomic.Pointer[chan struct{}] // nil unless it leads; closed when it steps down
	trusted atomic.Bool                   // reads need not be forwarded
}

func (t *tenure) begin() { t.beats.Store(new(make(chan struct{}, 1))) }

func (t *tenure) end() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if beats := t.beats.Swap(nil); beats != nil {
		close(*beats)
		t.trusted.Store(false)
	}
}

// watch runs beside the node's loop.
func (t *tenure) watch() {
	for range time.Tick(tickInterval) {
		t.beat()
		t.trust()
	}
}

func (t *tenure) beat() {
	if !bug("send-after-step-down") {
		t.mu.Lock()
		defer t.mu.Unlock()
	}
	if beats := t.beats.Load(); beats != nil {
		select {
		case *beats <- struct{}{}:
		default:
		}
	}
}

func (t *tenure) trust() {
	if !bug("trusted-after-step-down") {
		t.mu.Lock()
		defer t.mu.Unlock()
	}
	if t.beats.Load() != nil {
		t.trusted.Store(true)
	}
}

// A link counts the messages for the current connection to a peer.
type link struct {
	sent atomic.Pointer[int] // nil without a connection
}

func (l *link) count() {
	if sent := l.sent.Load(); sent != nil {
		if bug("connection-loaded-twice") {
			sent = l.sent.Load()
		}
		*sent++
	}
}
