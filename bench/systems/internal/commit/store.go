package commit

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/bench/systems/internal/server"
)

const checkpointInterval = 5 * time.Minute

var errNotReady = errors.New("the store has no timestamp from the oracle yet")

type store struct {
	peers []string
	web   *http.Client

	// writing is held from a decision until its record is durable and applied. Reads do not wait for it.
	writing sync.Mutex
	journal *server.Journal[record]

	// Take mu after writing. It takes both to change the shard, and either to read it.
	mu         sync.Mutex
	shard      *shard
	syncing    lock                    // on its way to the journal; reads already have to respect it
	changed    chan struct{}           // closed and replaced after each record
	maxRead    Timestamp               // at least the snapshot of each read so far, once ready is set
	ready      bool                    // whether maxRead covers the reads before the restart
	expiry     map[Timestamp]time.Time // of each lock
	recovering map[Timestamp]bool
}

// NewStore recovers a store from dir. peers has the addresses of all stores, including this one.
// Until ctx is done, it recovers abandoned transactions, and writes checkpoints. An operator can request one at /checkpoint.
func NewStore(ctx context.Context, dir, oracle string, peers []string) http.Handler {
	s := &store{
		peers:      peers,
		web:        server.NewClient(callTimeout),
		shard:      newShard(),
		changed:    make(chan struct{}),
		expiry:     map[Timestamp]time.Time{},
		recovering: map[Timestamp]bool{},
	}
	s.journal = server.OpenJournal(dir, s.shard.apply)
	for start := range s.shard.Locks {
		s.expiry[start] = time.Now().Add(LockTTL)
	}
	log.Printf("recovered %d lists and %d locks", len(s.shard.Lists), len(s.shard.Locks))
	go s.becomeReady(ctx, oracle)
	go server.Every(ctx, SweepInterval, func() { s.sweep(ctx) })
	go server.Every(ctx, checkpointInterval, s.checkpoint)

	mux := http.NewServeMux()
	server.Handle(mux, "/read", s.read)
	server.Handle(mux, "/prepare", s.prepare)
	server.Handle(mux, "/finish", s.finish)
	server.Handle(mux, "/inquire", s.inquire)
	server.Handle(mux, "/fence", s.fence)
	server.Handle(mux, "/forget", s.forget)
	server.Handle(mux, "/checkpoint", func(context.Context, server.None) (server.None, error) {
		s.checkpoint()
		return server.None{}, nil
	})
	server.Handle(mux, "/status", s.progress)
	return mux
}

// becomeReady restores maxRead. Reads are not journaled, but a new timestamp is higher than all their snapshots.
func (s *store) becomeReady(ctx context.Context, oracle string) {
	for ctx.Err() == nil {
		now, err := retry[Timestamp](ctx, s.web, oracle, "/timestamp", server.None{})
		if err != nil {
			log.Printf("waiting for the oracle: %v", err)
			continue
		}
		s.mu.Lock()
		s.maxRead = max(s.maxRead, now)
		s.ready = true
		s.mu.Unlock()
		log.Printf("ready at timestamp %d", now)
		return
	}
}

// write makes r durable, and applies it. The caller holds writing.
func (s *store) write(r record) {
	s.journal.Append(r)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shard.apply(r)
	s.syncing = lock{}
	if r.Lock != nil {
		s.expiry[r.Lock.Start] = time.Now().Add(LockTTL)
	}
	if r.Outcome != nil {
		delete(s.expiry, r.Outcome.Start)
	}
	close(s.changed)
	s.changed = make(chan struct{})
}

// read returns a list as of a snapshot. It waits for the locks that may commit before that.
func (s *store) read(ctx context.Context, r readRequest) ([]int, error) {
	for {
		list, changed := s.tryRead(r)
		if changed == nil {
			return list, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// tryRead returns the list, or else a channel that is closed when it is worth trying again.
func (s *store) tryRead(r readRequest) ([]int, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.maxRead = max(s.maxRead, r.Snapshot)
	if s.syncing.blocks(r) {
		return nil, s.changed
	}
	for _, l := range s.shard.Locks {
		if l.blocks(r) {
			return nil, s.changed
		}
	}
	return s.shard.list(r), nil
}

// prepare votes on a transaction. It is idempotent.
func (s *store) prepare(_ context.Context, l lock) (status, error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	if known, ok := s.shard.status(l.Start); ok {
		return known, nil
	}
	if !s.shard.admits(l) {
		return s.refuse(l.Start), nil
	}
	if err := s.holdReads(&l); err != nil {
		return status{}, err
	}
	s.write(record{Lock: &l})
	return status{State: prepared, Commit: l.MinCommit}, nil
}

// holdReads sets l.MinCommit above all reads so far, and makes later ones wait for l.
func (s *store) holdReads(l *lock) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ready && server.Bug != "bug-1" {
		return errNotReady
	}
	l.MinCommit = max(s.maxRead, l.Start) + 1
	s.syncing = *l
	return nil
}

// refuse aborts a transaction durably, since a copy of its request may still arrive. The caller holds writing.
func (s *store) refuse(start Timestamp) status {
	refusal := status{State: aborted}
	s.write(record{Outcome: &outcome{start, refusal}})
	return refusal
}

// finish applies the outcome of a transaction, unless that has no lock here.
func (s *store) finish(_ context.Context, o outcome) (server.None, error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	if _, ok := s.shard.Locks[o.Start]; ok {
		s.write(record{Outcome: &o})
	}
	return server.None{}, nil
}

// inquire returns this store's vote to a recovery. If it has not voted yet, it refuses.
func (s *store) inquire(_ context.Context, start Timestamp) (status, error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	if known, ok := s.shard.status(start); ok {
		return known, nil
	}
	log.Printf("refusing transaction %d, which has expired elsewhere", start)
	return s.refuse(start), nil
}

// sweep starts a recovery for each expired lock that has none.
func (s *store) sweep(ctx context.Context) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, start := range slices.Sorted(maps.Keys(s.expiry)) {
		if time.Now().After(s.expiry[start]) && !s.recovering[start] {
			s.recovering[start] = true
			go s.resolve(ctx, s.shard.Locks[start])
		}
	}
}

// resolve makes one attempt to recover a transaction. Each participant does so for its own lock.
func (s *store) resolve(ctx context.Context, l lock) {
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.recovering, l.Start)
	}()
	decision := decide(poll(l.Participants, func(peer int) (status, error) {
		return server.Call[status](ctx, s.web, s.peers[peer], "/inquire", l.Start)
	}))
	if decision.State == "" {
		log.Printf("cannot recover transaction %d yet: a participant does not answer", l.Start)
		return
	}
	if decision.State == forgotten {
		// A commit is remembered for as long as it has a lock anywhere.
		decision.State = aborted
	}
	log.Printf("recovered transaction %d as %s", l.Start, decision.State)
	_, _ = s.finish(ctx, outcome{l.Start, decision}) // never fails
}

// fence keeps the transactions before a timestamp from preparing.
// It returns the oldest transaction that has a lock here, or can still get one.
func (s *store) fence(_ context.Context, before Timestamp) (Timestamp, error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.write(record{Fence: before})
	s.mu.Lock()
	defer s.mu.Unlock()
	oldest := before
	for start := range s.shard.Locks {
		if server.Bug == "bug-3" && s.recovering[start] {
			continue
		}
		oldest = min(oldest, start)
	}
	return oldest, nil
}

// forget drops the outcomes of the transactions before horizon.
func (s *store) forget(_ context.Context, horizon Timestamp) (server.None, error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.write(record{Horizon: horizon})
	return server.None{}, nil
}

// checkpoint replaces the journal with a copy of the shard.
func (s *store) checkpoint() {
	var image json.RawMessage
	if server.Bug == "bug-2" {
		image = s.encode()
	}
	s.writing.Lock()
	defer s.writing.Unlock()
	if image == nil {
		image = s.encode()
	}
	s.journal.Replace(record{Checkpoint: image})
	log.Printf("wrote a checkpoint of %d bytes", len(image))
}

func (s *store) encode() json.RawMessage {
	s.mu.Lock()
	defer s.mu.Unlock()
	image, err := json.Marshal(s.shard)
	server.Must(err)
	return image
}
