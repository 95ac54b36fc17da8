// Package lease defines a test's view of a cluster, regardless of which process owns the cluster.
//
// A test sends a [Request] to an [Owner], and gets a [Lease]. Each operation on the lease is an [Op], which a
// [Backend] executes: in this process, in another process, or on an attached cluster. Only function calls and
// network faults bypass the Backend, because they need the cluster to be in the same process.
package lease

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/dump"
	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/failure/unattended"
	"github.com/distkit/dist/internal/sys/sleep"
)

// An Owner leases clusters.
type Owner interface {
	// Acquire waits for the request's turn, and until the cluster is ready. Its error is a
	// *diagnostics.Diagnosis or an *engine.Error, unless ctx has ended.
	Acquire(ctx context.Context, r Request) (*Lease, error)
}

// A Backend executes the operations of one lease. It is safe for concurrent use.
type Backend interface {
	// Do returns a *supervisor.LostError if the operation needs a process that has exited.
	Do(context.Context, Op) (Reply, error)
}

// A Lease is one test's use of a cluster. Its fields do not change, and it is safe for concurrent use.
type Lease struct {
	Info    Info // as the cluster was when the lease began
	Who     string
	Backend Backend
	Calls   Calls
	Witness Witness // an owner in another process has a separate witness

	Network   network.Faults // nil if the cluster cannot have network faults
	NoNetwork error          // why Network is nil, if network faults were requested

	Remote   bool // another process has started the nodes
	Attached bool // dist has not started them, and knows only their addresses

	// Abandon, if not nil, gives up a cluster whose Release does not return, so that no request waits for the cluster or its
	// quota. Nodes that still run are stopped when this process exits.
	Abandon func()

	released atomic.Bool
}

// Over returns the error for an operation on a lease that has ended. who is the lease's holder.
func Over(who string) error { return fmt.Errorf("%s %w", who, ErrOver) }

// Do executes an operation on a node.
func (l *Lease) Do(ctx context.Context, op Op) (Reply, error) {
	if l.released.Load() {
		return Reply{}, Over(l.Who)
	}
	if op.Node < 0 || op.Node >= len(l.Info.Nodes) {
		return Reply{}, fmt.Errorf("node %d of a cluster of %d", op.Node, len(l.Info.Nodes))
	}
	return l.Backend.Do(ctx, op)
}

// Hits executes an operation that counts, and returns UnknownHits if that fails.
func (l *Lease) Hits(ctx context.Context, op Op) int64 {
	r, err := l.Do(ctx, op)
	if err != nil {
		return UnknownHits
	}
	return r.Hits
}

// Health probes the given nodes concurrently, or all nodes if nodes is nil. It returns an error or nil for each node, in order.
// The second result is set if the lease has ended or its owner is gone.
func (l *Lease) Health(ctx context.Context, nodes []int) ([]error, error) {
	if l.released.Load() {
		return nil, Over(l.Who)
	}
	if nodes == nil {
		for i := range l.Info.Nodes {
			nodes = append(nodes, i)
		}
	}
	unseen := unattended.Of(ctx) != nil
	errs := make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		wg.Go(func() { _, errs[i] = l.Do(ctx, Op{Kind: Probe, Node: node, Unattended: unseen}) })
	}
	wg.Wait()
	for _, err := range errs {
		if errors.Is(err, ErrOver) || errors.Is(err, ErrOwnerGone) {
			return nil, err
		}
	}
	return errs, nil
}

// ErrOwnerGone marks the error of an operation whose owner has exited or hung up.
var ErrOwnerGone = errors.New("the process that owns the cluster is gone")

// UntilHealthy calls [Lease.Health] until all nodes are healthy or ctx is done. It returns each node's
// error. It keeps waiting for a program that the test has stopped and may restart, but not for a node that has crashed or for
// an exited node of the test binary.
func (l *Lease) UntilHealthy(ctx context.Context, nodes []int) []error {
	if nodes == nil {
		for i := range l.Info.Nodes {
			nodes = append(nodes, i)
		}
	}
	var last []error
	for pause := 5 * time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
		errs, err := l.Health(ctx, nodes)
		if err == nil && errors.Join(errs...) == nil {
			return errs
		}
		// An interrupted probe is less informative than the previous probe. It may time out just before ctx does.
		if last != nil && sleep.HasEnded(ctx) {
			<-ctx.Done()
			return last
		}
		if err != nil {
			errs = make([]error, len(nodes))
			for i := range errs {
				errs[i] = err
			}
			return errs
		}
		for i, err := range errs {
			if lost, ok := errors.AsType[*supervisor.LostError](err); ok && (lost.Diagnosis != nil || l.Info.Nodes[nodes[i]].Program == "") {
				return errs
			}
		}
		last = errs
		select {
		case <-ctx.Done():
			return errs
		case <-time.After(pause):
		}
	}
}

// lookTimeout limits a request that an owner answers at once.
const lookTimeout = 10 * time.Second

// Look returns the state of a node. It cannot be cancelled, and fails if the owner is gone.
func (l *Lease) Look(node int) (State, error) {
	r, err := l.look(node)
	return r.State, err
}

// LastExit is like Look, but returns the exit of the node's current process. It does not mark the exit as noticed.
func (l *Lease) LastExit(node int) (Exit, error) {
	r, err := l.look(node)
	return r.Exit, err
}

func (l *Lease) look(node int) (Reply, error) {
	ctx := context.Background()
	if l.Remote { // a timer is not allowed in every synctest bubble
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, lookTimeout)
		defer cancel()
	}
	return l.Do(ctx, Op{Kind: Look, Node: node})
}

// Dump describes what a node is doing; see [Calls]. A program is not asked for its stacks, because some programs would not
// survive that.
func (l *Lease) Dump(ctx context.Context, node int, quit time.Duration) dump.Dump {
	n := l.Info.Nodes[node]
	switch {
	case l.Attached:
		return dump.Dump{Node: n.Name, Silent: "belongs to the attached cluster " + l.Info.ID + ", and dist knows nothing about its processes"}
	case n.Program == "":
		return l.Calls.Dump(ctx, node, quit)
	}
	s, err := l.Look(node)
	if err != nil {
		s = n.State
	}
	return n.Dump(s)
}

// Release ends the lease, and reports what happened to the nodes. With keep, the cluster or its
// clean processes may serve other tests; an owner in another process decides that by itself.
//
// look, if not nil, is called after the last activity on the nodes, while their files still exist. The result lists the
// problems that look saw, followed by the problems of stopping the cluster. A second Release does nothing.
func (l *Lease) Release(ctx context.Context, keep bool, look func(Report)) (Report, error) {
	if l.released.Swap(true) {
		return Report{}, nil
	}
	ended, err := l.Backend.Do(ctx, Op{Kind: End, Keep: keep})
	r := ended.Report
	if look != nil {
		look(r)
	}
	if err != nil { // ctx may have ended, and others are waiting for the cluster
		go l.Backend.Do(context.WithoutCancel(ctx), Op{Kind: GiveBack, Keep: keep})
		return r, err
	}
	since, err := l.Backend.Do(ctx, Op{Kind: GiveBack, Keep: keep})
	r.Problems, r.Ended = append(r.Problems, since.Report.Problems...), since.Report.Ended
	return r, err
}
