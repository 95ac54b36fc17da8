package control

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
)

// A step is the set of calls of one CallAll. Once one of the calls has returned, its node can no longer arrive at a barrier
// where the other calls wait.
type step struct {
	id uint64

	mu      sync.Mutex
	results map[string]result // by node
}

// A result describes how a function of a step has returned. The zero value means that the function is still running.
type result struct {
	text        string
	consequence bool // it failed at a barrier, because of another node
}

var stepIDs atomic.Uint64

type stepKey struct{}

// WithStep returns a context whose calls form one step.
func WithStep(ctx context.Context) context.Context {
	return context.WithValue(ctx, stepKey{}, &step{id: stepIDs.Add(1), results: make(map[string]result)})
}

func stepOf(ctx context.Context) *step {
	s, _ := ctx.Value(stepKey{}).(*step)
	return s
}

// returned records that the function on a node has returned, and returns a description of the result.
func (s *step) returned(node string, err error) string {
	r := result{"its function returned without reaching the barrier", errors.Is(err, nodeproto.ErrBarrier)}
	if err != nil {
		line, _, _ := strings.Cut(strings.TrimSpace(err.Error()), "\n")
		r.text = "its function failed: " + line
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.results[node] = r
	return r.text
}

func (s *step) result(node string) result {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.results[node]
}
