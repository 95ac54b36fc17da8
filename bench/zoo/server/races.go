package main

import (
	"log"
	"sync"
	"sync/atomic"
	"time"
)

// This file has the code with planted races. Each window is a few instructions wide.

// tickets number requests, so that a leader can refuse to carry one out twice.
type tickets struct {
	last atomic.Int64
	used [1024]int64 // only the node's loop uses these
}

func (t *tickets) take() int64 {
	if bug("ticket-not-atomic") {
		t.last.Store(t.last.Load() + 1)
		return t.last.Load()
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

// spare is a buffer that no request is using.
var spare = make(chan []byte, 1)

// render returns the bytes of an answer.
func render(body string) string {
	var buf []byte
	select {
	case buf = <-spare:
	default:
	}
	buf = append(buf[:0], body...)
	if !bug("buffer-reused-early") {
		body = string(buf)
	}
	select {
	case spare <- buf:
	default:
	}
	if bug("buffer-reused-early") {
		body = string(buf)
	}
	return body
}

// An arena is shared by two requests, and freed by the last of them.
type arena struct {
	users atomic.Int32
	freed atomic.Bool
}

// arenas hands them out.
type arenas struct {
	mu   sync.Mutex
	half *arena // that has only one user so far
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

// A tenure is the time for which a node leads, as goroutines beside its loop see it.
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
