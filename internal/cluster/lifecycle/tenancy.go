package lifecycle

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/cluster/witness"
)

// A Tenancy is the cluster's side of a lease. It executes the lease's operations, and tells its
// witness what the test learns and does. It is safe for concurrent use.
type Tenancy struct {
	cluster *Cluster
	holder  supervisor.Holder
	shared  bool
	witness lease.Witness
	marks   []mark // by node
	ctx     context.Context
	cancel  context.CancelFunc // ends ctx, with the lease
	active  sync.WaitGroup     // operations

	mu        sync.Mutex
	ended     bool
	processes []process // all processes of the lease; set when the lease ends
}

// A mark records a node's position when the lease began.
type mark struct {
	cursor supervisor.Cursor
	log    int64 // the bytes that earlier leases have checked, so that a race during the start counts
	broken int   // the broken assertions that earlier leases have reported
}

// Lease begins a lease, for a request of the same shape as the cluster's. The caller has to set the
// lease's Backend, which passes operations on to the Tenancy, and to complete its Info.
func (c *Cluster) Lease(r *lease.Request) (*lease.Lease, *Tenancy) {
	t := &Tenancy{
		cluster: c, holder: supervisor.Holder{Who: r.Who, Test: r.Test}, shared: r.Shared, witness: witness.For(r),
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	recorder := c.Recorder
	recorder.SetTest(r.Test)
	for _, n := range c.nodes {
		t.marks = append(t.marks, mark{cursor: n.supervisor.Cursor(), log: n.reviewed.Load(), broken: c.unreported(n)})
		n.supervisor.ForgetDiskFaults()
		recorder.Logs.Follow(n.supervisor.LogFile(), r.Test, n.Name)
	}
	l := &lease.Lease{Info: c.Describe(), Who: r.Who, Witness: t.witness}
	t.witness.Leased(recorder.Cluster)
	l.Network, l.NoNetwork = c.placement.Faults()
	l.Calls = lease.NoCalls(l.Info.Nodes)
	if hub := c.hub.Load(); hub != nil {
		if c.Request.TakesTurns() {
			defer hub.Close()
			hub = hub.Successor(r)
		} else if c.isIdleBinary.Load() {
			hub = hub.Renew(r)
		}
		hub.Open(t.witness)
		c.hub.Store(hub)
		l.Calls = hub
	}
	return l, t
}

// Do executes an operation on a node.
func (t *Tenancy) Do(ctx context.Context, op lease.Op) (r lease.Reply, err error) {
	if op.Node < 0 || op.Node >= len(t.cluster.nodes) {
		return r, fmt.Errorf("node %d of a cluster of %d", op.Node, len(t.cluster.nodes))
	}
	n := t.cluster.nodes[op.Node]
	if op.Kind == lease.Look { // uses no WaitGroup or context, which would become tied to a synctest bubble
		r.State, r.Exit = n.state(), t.exitOf(n, n.supervisor.Current())
		return r, nil
	}
	run, isChange := handlerOf(op)
	switch {
	case run == nil:
		return r, fmt.Errorf("unknown action %q", cmp.Or(op.Fault.Kind, string(op.Kind)))
	case isChange && t.shared:
		return r, fmt.Errorf("%s: other tests may be using the node at the same time: a test that injects faults must not be marked shared", op.Title(n.Name))
	}
	ctx, done, err := t.begin(ctx, op.Kind, isChange)
	if err != nil {
		return r, err
	}
	defer done()
	err = run(ctx, &operation{Op: op, node: n, tenancy: t, reply: &r})
	if isChange {
		r.State = n.state()
	} else if err != nil && t.ctx.Err() != nil {
		err = lease.Over(t.holder.Who)
	}
	return r, err
}

// abortTimeout is how long the end of a lease waits for an operation that it has canceled. A command should be gone before the
// next test gets the node, but an engine may hang.
const abortTimeout = 5 * time.Second

// begin keeps the lease from ending until done is called. The end of the lease waits for an operation that changes a node, and
// cancels any other operation.
func (t *Tenancy) begin(ctx context.Context, kind lease.Kind, change bool) (_ context.Context, done func(), err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ended {
		return nil, nil, lease.Over(t.holder.Who)
	}
	t.active.Add(1)
	leave := sync.OnceFunc(t.active.Done)
	ctx, cancel := context.WithCancel(ctx)
	withCluster, withLease := func() bool { return false }, func() bool { return false }
	if kind != lease.Wait { // a Wait is not canceled: it returns the exit of a node that stops with its cluster
		withCluster = context.AfterFunc(t.cluster.Retired, cancel)
	}
	if !change {
		withLease = context.AfterFunc(t.ctx, func() {
			cancel()
			time.AfterFunc(abortTimeout, leave)
		})
	}
	return ctx, func() {
		withCluster()
		withLease()
		cancel()
		leave()
	}, nil
}

// exitOf describes the exit of p, which may be nil or running.
func (t *Tenancy) exitOf(n *node, p *supervisor.Process) lease.Exit {
	if p == nil || p.Running() {
		return lease.Exit{}
	}
	e := p.Exit()
	unexpected := t.witness.Unexpected(n.ending(e, t.holder))
	return lease.Exit{Status: e.Status, Verdict: e.Verdict, Requested: e.Request != supervisor.NoRequest, Fails: unexpected}
}
