package explore

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/unattended"
)

const (
	// roleTimeout limits a call of a role's function, which may be asking a paused node.
	roleTimeout = 250 * time.Millisecond
	// fastPoll is the time between two looks at a role that triggers a step. A new leader's first round
	// trips take hardly longer. All else can wait for slowPoll, and a look costs as much as three operations.
	fastPoll = 10 * time.Millisecond
	slowPoll = 30 * time.Millisecond
)

// A role follows who holds it. It looks only when a step asks.
type role struct {
	name string
	find func(context.Context) (*dist.Node, error)

	mu     sync.Mutex // held during a call of find
	seen   holders
	looked time.Time
}

// holders is what has been seen of a role.
type holders struct {
	last, former string // "" before the first holder
	handovers    int    // a holder after a vacancy counts, even if it is the same node
	vacancy      error  // why there is no holder now; nil if there is one
}

// look returns what is known of the role, no older than fastPoll.
func (r *role) look(x *executor) holders {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.looked) < fastPoll {
		return r.seen
	}
	name, err := r.ask(x)
	r.looked = time.Now()
	h := &r.seen
	if err == nil && (name != h.last || h.vacancy != nil) {
		h.handovers++
		x.t.scope.Pace.Refill()
	}
	if err == nil && name != h.last {
		if h.former, h.last = h.last, name; h.former == "" {
			h.former = name
		}
	}
	h.vacancy = err
	return *h
}

// ask calls the role's function.
func (r *role) ask(x *executor) (holder string, err error) {
	ctx, cancel := context.WithTimeout(x.ctx, roleTimeout)
	defer cancel()
	type answer struct {
		node *dist.Node
		err  error
	}
	answered := make(chan answer, 1)
	go func() {
		defer x.guard("the function of role " + r.name)
		// The test never sees these errors, so they must not excuse a crash.
		unattended.Do(ctx, func(err error) { x.t.Error(finding.Classify(finding.Violation, err).Text(err.Error())) }, func(ctx context.Context) {
			n, err := r.find(ctx)
			answered <- answer{n, err}
		})
	}()
	select {
	case <-ctx.Done():
		return "", fmt.Errorf("its function did not return within %v", roleTimeout)
	case a := <-answered:
		switch {
		case a.err != nil:
			return "", a.err
		case a.node == nil:
			return "", errors.New("its function returned no node")
		case x.nodes[a.node.Name()] == nil:
			return "", fmt.Errorf("%s is not one of the running nodes passed to Faults", a.node.Name())
		}
		return a.node.Name(), nil
	}
}
