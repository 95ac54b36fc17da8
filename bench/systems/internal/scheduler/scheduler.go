// Package scheduler runs jobs on workers that hold leases. A job appends a line to a document in a store,
// and each accepted job does so exactly once.
//
// Three rules ensure that, and none depends on time:
//
//   - The jobs of a document run in the order of their numbers, and a job stays queued until it has taken effect.
//   - A document records the number of its last job, so a second run changes nothing.
//   - Each lease has a higher fencing token than all before it, and the store rejects superseded tokens.
package scheduler

import (
	"context"
	"errors"
	"log"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/bench/systems/internal/server"
)

// Lease is how long a worker has for a job before another may take it over.
const Lease = 5 * time.Second

const (
	maxRunning = 3
	maxQueued  = 20
)

// A Job appends Line to Document. The scheduler sets the other fields.
type Job struct {
	Document string
	Line     string
	Number   int
	Token    int // of its lease, or zero while it waits
}

// A record is an atomic change to the scheduler's state.
type record struct {
	Put    []Job `json:",omitzero"`
	Delete int   `json:",omitzero"`

	// A snapshot needs the counters, because the jobs that have advanced them may be gone.
	LastNumber int `json:",omitzero"`
	LastToken  int `json:",omitzero"`
}

type scheduler struct {
	compactEvery int

	mu         sync.Mutex
	journal    *server.Journal[record]
	records    int         // in the journal
	jobs       map[int]Job // by number
	lastNumber int
	lastToken  int

	// Recovery derives these from jobs.
	deadlines map[int]time.Time // by job number
	busy      map[string]bool   // documents with a running job
	running   int
}

// NewScheduler recovers the scheduler from dir. It compacts its journal when that has compactEvery records.
func NewScheduler(ctx context.Context, dir string, compactEvery int) http.Handler {
	s := &scheduler{
		compactEvery: compactEvery,
		jobs:         map[int]Job{},
		deadlines:    map[int]time.Time{},
		busy:         map[string]bool{},
	}
	s.journal = server.OpenJournal(dir, s.apply)
	for _, job := range s.jobs {
		if job.Token != 0 {
			s.acquire(job) // its worker may have survived
		}
	}
	if server.Bug == "deadline-not-restored" {
		clear(s.deadlines)
	}
	go server.Every(ctx, time.Second, s.expire)
	mux := http.NewServeMux()
	server.Handle(mux, "/submit", s.submit)
	server.Handle(mux, "/claim", s.claim)
	server.Handle(mux, "/complete", s.complete)
	server.Handle(mux, "/status", s.status)
	return mux
}

func (s *scheduler) apply(r record) {
	s.records++
	s.lastNumber = max(s.lastNumber, r.LastNumber)
	s.lastToken = max(s.lastToken, r.LastToken)
	delete(s.jobs, r.Delete)
	for _, job := range r.Put {
		s.jobs[job.Number] = job
		s.lastNumber = max(s.lastNumber, job.Number)
		s.lastToken = max(s.lastToken, job.Token)
	}
}

func (s *scheduler) commit(r record) {
	s.journal.Append(r)
	s.apply(r)
	if s.records < s.compactEvery {
		return
	}
	snapshot := record{Put: s.queue(), LastNumber: s.lastNumber, LastToken: s.lastToken}
	if server.Bug == "number-reused" {
		snapshot.LastNumber = 0
	}
	s.journal.Replace(snapshot)
	s.records = 1
}

// queue returns the unfinished jobs, oldest first.
func (s *scheduler) queue() []Job {
	return slices.SortedFunc(maps.Values(s.jobs), func(a, b Job) int { return a.Number - b.Number })
}

func (s *scheduler) acquire(job Job) {
	s.deadlines[job.Number] = time.Now().Add(Lease)
	s.busy[job.Document] = true
	s.running++
}

func (s *scheduler) release(job Job) {
	delete(s.deadlines, job.Number)
	delete(s.busy, job.Document)
	s.running--
}

func (s *scheduler) submit(_ context.Context, job Job) (server.None, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.jobs) >= maxQueued {
		return server.None{}, errors.New("the queue is full")
	}
	job.Number = s.lastNumber + 1
	job.Token = 0
	s.commit(record{Put: []Job{job}})
	return server.None{}, nil
}

// claim leases the oldest job that can run, or returns nil.
func (s *scheduler) claim(context.Context, server.None) (*Job, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running >= maxRunning {
		return nil, nil
	}
	for _, job := range s.queue() {
		if job.Token == 0 && !s.busy[job.Document] {
			job.Token = s.lastToken + 1
			s.commit(record{Put: []Job{job}})
			s.acquire(job)
			return &job, nil
		}
	}
	return nil, nil
}

// complete removes a job. The request may arrive twice, or after the lease has expired.
func (s *scheduler) complete(_ context.Context, job Job) (server.None, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	current, queued := s.jobs[job.Number]
	if queued && current.Token == job.Token {
		s.commit(record{Delete: job.Number})
		s.release(job)
	}
	if !queued && server.Bug == "double-release" {
		s.release(job)
	}
	return server.None{}, nil
}

// expire requeues the jobs whose leases have run out.
func (s *scheduler) expire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, job := range s.queue() {
		deadline, leased := s.deadlines[job.Number]
		if !leased || time.Now().Before(deadline) {
			continue
		}
		log.Printf("job %d: lease %d has expired", job.Number, job.Token)
		if server.Bug == "requeue-in-two-steps" {
			s.commit(record{Delete: job.Number})
		}
		job.Token = 0
		s.commit(record{Put: []Job{job}})
		s.release(job)
		if server.Bug == "slot-leak" {
			s.running++
		}
	}
}
