package scheduler

import (
	"context"

	"github.com/distkit/dist/bench/systems/internal/server"
)

// Status is what the scheduler or the store knows of the jobs.
type Status struct {
	LastNumber, LastToken   int // the highest that it has seen
	Queued, Leased, Running int // of the scheduler: its jobs, those with a token, and the slots in use
}

// status answers a test that observes the scheduler.
func (s *scheduler) status(context.Context, server.None) (Status, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	status := Status{LastNumber: s.lastNumber, LastToken: s.lastToken, Queued: len(s.jobs), Running: s.running}
	for _, job := range s.jobs {
		if job.Token != 0 {
			status.Leased++
		}
	}
	return status, nil
}

// status answers a test that observes the store.
func (s *store) status(context.Context, server.None) (status Status, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.documents {
		status.LastNumber, status.LastToken = max(status.LastNumber, d.LastJob), max(status.LastToken, d.Token)
	}
	return status, nil
}
