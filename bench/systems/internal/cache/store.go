package cache

import (
	"context"
	"crypto/rand"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/bench/systems/internal/server"
)

// Lease is how long a cache may serve its entries after it has sent a poll that was answered.
const Lease = 2 * time.Second

// A Write sets a key. It is also a record of the store's journal.
type Write struct {
	Key   string
	Value string
	Cache int // that has forwarded it
}

type readReply struct {
	Value     string
	Cacheable bool
}

type invalidation struct {
	Key   string
	Cache int // that has forwarded the write
}

// A cursor is a position in the log of invalidations, which each incarnation of the store begins anew.
type cursor struct {
	Epoch    string
	Position int
}

// A pollRequest acknowledges invalidations, asks for more, and renews a lease.
type pollRequest struct {
	Cache   int
	Applied cursor
}

type pollReply struct {
	Next          cursor
	Invalidations []invalidation
	Flush         bool // the store cannot tell what the cache has missed
}

// A session is what the store knows of a cache.
type session struct {
	applied int
	expiry  time.Time
}

// A store commits a write only when no cache can serve the old value. It relies on clocks that run
// at the same rate, but not on any bound for delays.
type store struct {
	logSize  int
	graceEnd time.Time // when all leases of earlier incarnations have expired

	mu       sync.Mutex
	journal  *server.Journal[Write]
	data     map[string]string
	writing  map[string]int // the number of writes that wait, by key
	log      []invalidation // the last logSize before head
	head     cursor
	sessions map[int]session
	changed  chan struct{} // closed and replaced when head or a session changes
}

// NewStore recovers the store from dir. It retains logSize invalidations for caches that lag.
func NewStore(dir string, logSize int) http.Handler {
	s := &store{
		logSize:  logSize,
		data:     map[string]string{},
		writing:  map[string]int{},
		head:     cursor{Epoch: rand.Text()},
		sessions: map[int]session{},
		changed:  make(chan struct{}),
	}
	s.journal = server.OpenJournal(dir, s.apply)
	if server.Bug != bugNoGracePeriod {
		s.graceEnd = time.Now().Add(Lease)
	}
	mux := http.NewServeMux()
	server.Handle(mux, "/read", s.read)
	server.Handle(mux, "/write", s.write)
	server.Handle(mux, "/poll", s.poll)
	server.Handle(mux, "/status", s.status)
	return mux
}

func (s *store) apply(w Write) { s.data[w.Key] = w.Value }

func (s *store) notify() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// await returns when done is true, or at the deadline. It releases s.mu while it waits.
func (s *store) await(deadline time.Time, done func() bool) {
	for !done() && time.Now().Before(deadline) {
		changed := s.changed
		s.mu.Unlock()
		select {
		case <-changed:
		case <-time.After(time.Until(deadline)):
		}
		s.mu.Lock()
	}
}

func (s *store) read(_ context.Context, key string) (readReply, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	// A write that waits has already sent its invalidation, so nothing would evict this value.
	return readReply{Value: s.data[key], Cacheable: s.writing[key] == 0}, nil
}

func (s *store) write(_ context.Context, w Write) (server.None, error) {
	time.Sleep(time.Until(s.graceEnd))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writing[w.Key]++
	s.log = append(s.log, invalidation{w.Key, w.Cache})
	if len(s.log) > s.logSize {
		s.log = s.log[1:]
	}
	s.head.Position++
	s.notify()

	// Only the present leases matter: the reply to any later renewal carries the invalidation.
	position := s.head.Position
	for id, held := range maps.Clone(s.sessions) {
		s.await(held.expiry, func() bool { return s.sessions[id].applied >= position })
	}
	s.journal.Append(w)
	s.apply(w)
	s.writing[w.Key]--
	return server.None{}, nil
}

// poll answers when there are invalidations, or in time for the next renewal.
func (s *store) poll(_ context.Context, r pollRequest) (pollReply, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	known := r.Applied.Epoch == s.head.Epoch
	if server.Bug == bugEpochIgnored {
		known = r.Applied.Epoch != "" && r.Applied.Position <= s.head.Position
	}
	renewed := s.sessions[r.Cache]
	renewed.expiry = time.Now().Add(Lease)
	if known {
		renewed.applied = max(renewed.applied, r.Applied.Position) // an abandoned poll may arrive late
	}
	s.sessions[r.Cache] = renewed
	s.notify()
	if !known {
		return pollReply{Next: s.head, Flush: true}, nil
	}

	s.await(time.Now().Add(Lease/4), func() bool { return s.head.Position > r.Applied.Position })
	missed := s.head.Position - r.Applied.Position
	if server.Bug == bugSilentGap {
		missed = min(missed, len(s.log))
	}
	if missed > len(s.log) {
		return pollReply{Next: s.head, Flush: true}, nil
	}
	return pollReply{Next: s.head, Invalidations: slices.Clone(s.log[len(s.log)-missed:])}, nil
}
