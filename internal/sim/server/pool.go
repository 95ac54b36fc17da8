// Package server keeps processes that run one trial after the other: see job.Mode. A trial costs them a fraction of a new process.
//
// A server is only ever a shortcut. Whenever one fails, the caller runs the job in a new process.
package server

import (
	"context"
	"slices"
	"sync"

	"github.com/distkit/dist/internal/sim/job"
)

// MaxIdleMemory bounds the resident memory of all servers that wait for a job, in bytes.
const MaxIdleMemory = 2 << 30

// A Request is a job for a server.
type Request struct {
	Path  string   // of the binary
	Env   []string // its real environment, which is the same for all its jobs
	SetUp []byte   // the job.Frame of a shared set-up, or nil
	Job   []byte   // a job.Frame

	// Owner is equal for the jobs of one test. Restoring costs as much as all trials of a worker have written, so those of another
	// owner get another worker.
	Owner string
}

// An Answer is what a server has made of a job.
type Answer struct {
	job.Receipt
	Output []byte
}

// A Pool has idle servers. It is safe for concurrent use.
type Pool struct {
	size int

	mu   sync.Mutex
	idle []*process // the last to have run is last
}

// NewPool returns a Pool that keeps at most so many servers. They end with Close, and with this process.
func NewPool(size int) *Pool { return &Pool{size: size} }

// Run runs a job on an idle server, or on a new one. It reports false if that has not worked, or if ctx has ended.
func (p *Pool) Run(ctx context.Context, r Request) (_ Answer, ok bool) {
	s := p.take(r)
	if s == nil {
		var err error
		if s, err = start(r); err != nil {
			return Answer{}, false
		}
	}
	isSpared := context.AfterFunc(ctx, s.kill)
	a, err := s.run(r)
	if !isSpared() || err != nil {
		s.stop()
		return a, false
	}
	p.put(s)
	return a, true
}

// take removes an idle server that can run a job, if possible the last one of its owner. It returns nil if there is none.
func (p *Pool) take(r Request) *process {
	p.mu.Lock()
	defer p.mu.Unlock()
	best := -1
	for i, s := range p.idle {
		if s.path == r.Path && s.setUp == string(r.SetUp) && (best < 0 || s.owner == r.Owner) {
			best = i
		}
	}
	if best < 0 {
		return nil
	}
	s := p.idle[best]
	p.idle = slices.Delete(p.idle, best, best+1)
	return s
}

func (p *Pool) put(s *process) {
	p.mu.Lock()
	p.idle = append(p.idle, s)
	surplus := p.takeSurplus(p.size)
	p.mu.Unlock()
	for _, s := range surplus {
		s.stop()
	}
}

// takeSurplus removes the servers that have waited for longest, until at most so many are left, within MaxIdleMemory. The caller
// holds mu.
func (p *Pool) takeSurplus(most int) (surplus []*process) {
	kept, memory := 0, int64(0)
	for _, s := range slices.Backward(p.idle) {
		if memory += s.memory; kept == most || memory > MaxIdleMemory {
			break
		}
		kept++
	}
	n := len(p.idle) - kept
	surplus = slices.Clone(p.idle[:n])
	p.idle = slices.Delete(p.idle, 0, n)
	return surplus
}

// Close ends the idle servers, and waits for them.
func (p *Pool) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.takeSurplus(0) {
		s.stop()
	}
}
