package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/distkit/dist/internal/unattended"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/network"
)

// A Hold is a Lease of this process's Keeper. Besides what all leases can do it has the
// network of its cluster, and the functions, barriers and goroutines of nodes that run the test
// binary.
type Hold struct {
	c      *cluster
	who    string
	shared bool
	turn   chan struct{} // closed when it is its turn, or the cluster is gone
	test   string        // that holds it, if it is one of this process's
	since  time.Time     // in the queue, then as a holder
	idle   bool          // its holder has only had the cluster started
	reused bool          // the nodes had been there before
	moved  *Hold         // the lease of another cluster that has taken its place; set under the Keeper's lock
	ctx    context.Context
	over   context.CancelFunc // ends ctx, with the lease

	// These are set once, when the cluster is ready.
	info   Info
	groups []*group
	nodes  []*node
	marks  []int64 // where the logs were

	mu    sync.Mutex
	ended bool
	acts  sync.WaitGroup
	back  sync.Once // the cluster has been given back
}

func newHold(c *cluster, a Ask, idle bool) *Hold {
	l := &Hold{c: c, who: a.Who, test: a.Test, shared: a.Shared, idle: idle, turn: make(chan struct{}), since: time.Now()}
	l.ctx, l.over = context.WithCancel(context.Background())
	return l
}

// begin notes what the cluster is like. The cluster's acting is held.
func (l *Hold) begin() {
	c := l.c
	l.info, l.groups, l.nodes = c.info(), c.groups, c.nodes
	l.info.Reused = l.reused
	if room := c.grant(); room != nil && !l.reused {
		l.info.Over = room.Over
	}
	c.fresh = c.fresh && l.idle
	c.test.Store(&l.test)
	for i, n := range l.nodes {
		l.info.Nodes[i].Used = l.info.Nodes[i].Used || l.reused
		mark := int64(0) // what a node of the test binary has printed is this test's
		if n.group.Program != nil {
			mark = engine.LogSize(n.logFile())
		}
		l.marks = append(l.marks, mark)
		if !l.idle { // which is no lease, and never released
			n.take(l)
			c.logs.Follow(n.logFile(), l.test, n.name)
		}
	}
}

// Info implements Lease.
func (l *Hold) Info() Info { return l.info }

// ErrOver is the error of what is asked of a lease that has ended.
var ErrOver = errors.New("does not have the cluster any more")

func (l *Hold) overError() error { return fmt.Errorf("%s %w", l.who, ErrOver) }

// hold keeps the lease from ending while something is done in its name.
func (l *Hold) hold(node int) (release func(), err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.has(node); err != nil {
		return nil, err
	}
	l.acts.Add(1)
	return l.acts.Done, nil
}

// has says why nothing can be asked of a node; nil if it can. l.mu is held.
func (l *Hold) has(node int) error {
	if l.ended {
		return l.overError()
	}
	if node < 0 || node >= len(l.nodes) {
		return fmt.Errorf("node %d of a cluster of %d", node, len(l.nodes))
	}
	return nil
}

// State implements Lease. It can be called inside synctest.Test: it uses nothing but locks.
func (l *Hold) State(_ context.Context, node int) (State, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.has(node); err != nil {
		return State{}, err
	}
	return l.nodes[node].state(), nil
}

// Wait implements Lease. It does not keep the lease from ending.
func (l *Hold) Wait(ctx context.Context, node int) (diagnostics.Exit, error) {
	release, err := l.hold(node)
	if err != nil {
		return diagnostics.Exit{}, err
	}
	release()
	n := l.nodes[node]
	p, _ := n.lives.Now()
	if p == nil {
		return diagnostics.Exit{}, errNotStarted
	}
	select {
	case <-p.Done():
	case <-l.ctx.Done():
		return diagnostics.Exit{}, l.overError()
	case <-ctx.Done():
		return diagnostics.Exit{}, ctx.Err()
	}
	n.heard()
	return n.run.exit(p, killedByTest), nil
}

// alone keeps the lease from ending while something is done to a node, which those who share
// it must not do. The context ends with the cluster, too.
func (l *Hold) alone(ctx context.Context, node int, a Action) (context.Context, func(), error) {
	release, err := l.hold(node)
	if err != nil {
		return ctx, nil, err
	}
	if l.shared {
		release()
		return ctx, nil, fmt.Errorf("%s %s: other tests may be using the node at the same time: a test that has its nodes %s must not be marked shared", a, l.nodes[node].name, a.past())
	}
	ctx, cancel := l.c.within(ctx)
	return ctx, func() {
		cancel()
		release()
	}, nil
}

// Act implements Lease.
func (l *Hold) Act(ctx context.Context, node int, a Action) (State, error) {
	ctx, release, err := l.alone(ctx, node, a)
	if err != nil {
		return State{}, err
	}
	defer release()
	n := l.nodes[node]
	err = n.act(ctx, a)
	return n.state(), n.told(string(a)+" "+n.name, err)
}

// RestartAs implements Lease.
func (l *Hold) RestartAs(ctx context.Context, node int, as As) (State, []string, error) {
	ctx, release, err := l.alone(ctx, node, Restart)
	if err != nil {
		return State{}, nil, err
	}
	defer release()
	if as.Program == nil {
		return State{}, nil, errors.New("no program to restart the node as")
	}
	n := l.nodes[node]
	inputs, err := n.restartAs(ctx, as)
	return n.state(), inputs, n.told("restart "+n.name+" as "+as.Program.Name, err)
}

// Failpoint implements Lease.
func (l *Hold) Failpoint(ctx context.Context, node int, name, terms string) error {
	ctx, release, err := l.alone(ctx, node, setFailpoint)
	if err != nil {
		return err
	}
	defer release()
	n := l.nodes[node]
	return n.told("set failpoint "+name+" of "+n.name, n.failpoint(ctx, name, terms))
}

// told makes an error the one for the holder of a lease, who knows of the node's end from then
// on.
func (n *node) told(op string, err error) error {
	if err == nil {
		return nil
	}
	if _, ok := errors.AsType[*LostError](err); ok {
		n.heard()
		return err
	}
	e, ok := errors.AsType[*engine.Error](err)
	if !ok {
		if errors.As(err, new(*diagnostics.Diagnosis)) {
			return err
		}
		return fmt.Errorf("%s: %w", op, err)
	}
	f := e.Failure
	f.Op = op
	diagnostics.Gather(context.Background(), &f)
	d := diagnostics.Diagnose(f)
	if f.Exit == nil {
		return d
	}
	n.heard()
	return &LostError{Node: n.name, Op: op, Exit: *f.Exit, At: time.Now(), Log: f.Log[max(0, len(f.Log)-tailLines):], Diagnosis: d}
}

// Health implements Lease.
func (l *Hold) Health(ctx context.Context, nodes []int) ([]error, error) {
	release, err := l.hold(0)
	if err != nil {
		return nil, err
	}
	defer release()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(l.ctx, cancel)()
	if nodes == nil {
		for i := range l.nodes {
			nodes = append(nodes, i)
		}
	}
	errs := make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		wg.Go(func() {
			n := l.nodes[node]
			if errs[i] = n.health(ctx); isTold(errs[i]) && unattended.Of(ctx) == nil {
				errs[i] = n.told("ask "+n.name+" whether it is healthy", errs[i])
			}
		})
	}
	wg.Wait()
	return errs, nil
}

// Faults returns what injects faults into the network of the cluster, or why there is nothing
// that does; nil if the cluster was not started for that.
func (l *Hold) Faults() (network.Faults, error) {
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	if p := l.c.place; p.network != nil {
		return p.network, nil
	}
	return nil, l.c.place.linked
}

// Release implements Lease.
func (l *Hold) Release(ctx context.Context, keep bool, look func(Report)) (Report, error) {
	r, ok := l.end(ctx, keep)
	if !ok {
		return Report{}, nil
	}
	if look != nil {
		look(r)
	}
	r.Problems = append(r.Problems, l.giveBackWatching(ctx, keep)...)
	for _, n := range l.nodes {
		r.Ended = append(r.Ended, n.ended()...)
	}
	return r, nil
}

// end ends the lease, but leaves the nodes as they are. ok is false the second time.
func (l *Hold) end(ctx context.Context, keep bool) (r Report, ok bool) {
	l.mu.Lock()
	if l.ended {
		l.mu.Unlock()
		return Report{}, false
	}
	l.ended = true
	l.mu.Unlock()
	l.over()
	for _, g := range l.groups {
		if g.barriers != nil {
			g.barriers.end()
		}
	}
	l.acts.Wait()
	return l.report(ctx, keep), true
}

// giveBack lets others have the cluster, or ends it if nobody can. What the holder has left
// paused or ended is mended in the background, once nobody has the cluster.
func (l *Hold) giveBack(ctx context.Context, keep bool) {
	l.back.Do(func() {
		if l.c.leave(l, keep && !l.c.ask.single()) {
			l.c.end(ctx)
		}
	})
}

// report ends what the holder has begun on the nodes, and says what went wrong there. Nodes of
// the test binary end, or are as they were before, while programs still run: their cleanups may
// need them.
func (l *Hold) report(ctx context.Context, keep bool) Report {
	var r Report
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, n := range l.nodes {
		if b, ok := n.run.(*runsBinary); ok {
			wg.Go(func() {
				replaced := b.retire(ctx, keep && b.mayStay())
				mu.Lock()
				defer mu.Unlock()
				if replaced {
					r.Replaced++
				}
				if b.clean {
					r.Kept++
				}
			})
		}
	}
	wg.Wait()
	for _, n := range l.nodes {
		if n.group.Program != nil && !l.shared { // what others do to the nodes is not this holder's to answer for
			wg.Go(func() { n.witness(ctx) })
		}
	}
	wg.Wait()
	for i, n := range l.nodes {
		r.Problems = append(r.Problems, n.settle(l, l.marks[i])...)
		r.Notes = append(r.Notes, n.takeNotes()...)
		if err := n.diskLost(); err != nil { // the node itself has only seen errors such as ECONNABORTED
			r.Notes = append(r.Notes, n.name+": "+err.Error())
		}
	}
	r.Left = l.c.sweep()
	return r
}
