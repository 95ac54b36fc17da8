package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/events"
	"github.com/distkit/dist/runtime/manager/allowance"
	"github.com/distkit/dist/runtime/program"
)

// errRetired tells those who waited for a cluster that it is gone.
var errRetired = errors.New("the cluster is gone")

const (
	// settleTime is how long the nodes of a cluster that has been leased before
	// may take to be healthy: one that was paused finds its peers again.
	settleTime = 5 * time.Second
	// lookPause is the time between two looks at nodes that settle.
	lookPause = 50 * time.Millisecond
)

// A cluster is one that somebody has asked for. It starts with its first lease. If a group runs
// the test binary, it is its last lease, too.
type cluster struct {
	k    *Keeper
	id   string
	key  string
	ask  Ask    // what it was made for: what all who share it agree on
	dir  string // of its nodes' directories, and the logs of programs
	made time.Time

	events *events.Recorder // the Keeper's, or those of the trial that it was made for
	logs   *events.Logs

	ctx    context.Context // ends when the cluster is to end, and with it all that is done to its nodes
	cancel context.CancelFunc

	// These are under the Keeper's lock.
	pinned bool      // by Up: it is never evicted
	used   time.Time // when it last became idle

	mu      sync.Mutex
	room    *allowance.Grant // of its nodes on this machine
	queue   []*Hold          // those who wait, in order
	holders map[*Hold]bool
	retired bool
	mending context.CancelFunc // gives up what happens between leases

	// acting, which holds one, serialises what concerns all nodes: the start, the
	// preparation of a lease, the end.
	acting chan struct{}
	fresh  bool  // nobody has had it since its data were emptied; under acting
	ill    error // why it could not be mended since the last lease; under acting

	test     atomic.Pointer[string] // the last one that had it, for events
	hung     atomic.Bool            // its teardown has been given up
	damaged  atomic.Bool            // files of a node have been, and others may have copied them: no reset can be trusted
	watching atomic.Bool            // somebody is going to look for long calls

	// These are set by the start, and by the end, under both locks.
	built  []*program.Executable
	place  place
	groups []*group
	nodes  []*node // of all groups
}

// engine is what starts the cluster's nodes, but for containers.
func (c *cluster) engine() engine.Engine {
	if c.ask.Engine != "" {
		return c.k.pods.engine
	}
	return c.k.engine
}

// spares are where processes of the test binary come from.
func (c *cluster) spares() *Spares {
	if c.ask.Engine != "" {
		return c.k.pods.spare(c.k.Spares)
	}
	return c.k.Spares
}

// within is a context that ends with the cluster, too.
func (c *cluster) within(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(c.ctx, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

// lock takes c.acting, or returns ctx's error.
func (c *cluster) lock(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	select {
	case c.acting <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (c *cluster) unlock() { <-c.acting }

// mend has nodes run again, in the background, that a lease has left paused or
// ended, running another program, or with failpoints or a changed clock. The next lease would do so, too, and would have to wait for it.
func (c *cluster) mend() {
	c.mu.Lock()
	defer c.mu.Unlock()
	broken := slices.ContainsFunc(c.nodes, func(n *node) bool {
		s := n.state()
		return !s.Up || s.Paused || s.As != "" || len(s.Failpoints) > 0 || n.clock.Load() != nil
	})
	if !broken || c.damaged.Load() || c.retired || c.mending != nil {
		return
	}
	ctx, cancel := c.within(context.Background())
	c.mending = cancel
	go func() {
		defer func() {
			c.mu.Lock()
			c.mending = nil
			c.mu.Unlock()
			cancel()
		}()
		if c.lock(ctx) != nil {
			return
		}
		defer c.unlock()
		if c.nodes != nil && !c.busy() { // or this would undo the faults of a lease that has come first
			c.ill = c.restore(ctx) // the next lease tries again, unless it would wait in vain
		}
	}()
}

// prepare makes the cluster what a lease may expect: running, healthy, and for
// an exclusive one with fresh data.
func (c *cluster) prepare(ctx context.Context, l *Hold, a *Ask) error {
	ctx, cancel := c.within(ctx)
	defer cancel()
	if !l.shared && c.beginsAnew() {
		c.mu.Lock()
		if c.mending != nil {
			c.mending() // it would be stopped again at once
		}
		c.mu.Unlock()
	}
	if err := c.lock(ctx); err != nil {
		return err
	}
	defer c.unlock()
	if c.damaged.Swap(false) && c.nodes != nil {
		if err := c.bounded(func() { c.stopAll(ctx); c.release() }); err != nil {
			return err
		}
	}
	l.reused = c.nodes != nil
	if l.reused {
		done := func() {}
		if !l.shared { // a reset may cost as much as a start
			var err error
			if done, err = c.throttle(ctx); err != nil {
				return err
			}
		}
		limited, cancel := limit(ctx, a.start())
		defer cancel()
		err := c.ill
		c.ill = nil
		if !c.stuck(l, err) || c.isShared(l) {
			err = c.boundedStart(a, func() error { return c.refresh(limited, l) })
		}
		done()
		switch {
		case err == nil:
			l.begin()
			return nil
		case ctx.Err() != nil, c.hung.Load(), c.isShared(l), c.badReset(limited, err):
			// Others who share it have it as it is.
			return err
		case limited.Err() != nil && !c.stuck(l, err):
			return err // a new one would take as long
		}
		// It could not be mended.
		if err := c.bounded(func() { c.stopAll(ctx); c.release() }); err != nil {
			return err
		}
		l.reused = false
	}
	if err := c.start(ctx, l, a); err != nil {
		return err
	}
	l.begin()
	return nil
}

// limit bounds what is done when it is somebody's turn, and there are programs to
// run and room for them: neither a compiler nor other tests make a start slow.
func limit(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	if d <= 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, d)
}

// beginsAnew reports whether fresh data are had by starting all nodes again.
func (c *cluster) beginsAnew() bool {
	return !slices.ContainsFunc(c.ask.Groups, func(g Group) bool { return !g.beginsAnew() })
}

// badReset reports whether err is of a reset command that failed although the nodes
// are well. It would fail each time, and a new cluster hide it.
func (c *cluster) badReset(ctx context.Context, err error) bool {
	e, ok := errors.AsType[*engine.Error](err)
	if !ok || e.Code != diagnostics.ProgramReset {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, c.k.settle)
	defer cancel()
	return each(c.nodes, func(n *node) error { return n.health(ctx) }) == nil
}

// stuck reports whether err is of a node that has not become ready on data that were
// there: it may on none.
func (c *cluster) stuck(l *Hold, err error) bool {
	e, ok := errors.AsType[*engine.Error](err)
	return ok && e.Code == diagnostics.ProgramNotReady && (l.shared || !c.beginsAnew())
}

// refresh prepares a cluster that runs already.
func (c *cluster) refresh(ctx context.Context, l *Hold) error {
	if !l.shared && !l.idle && !c.fresh {
		if err := c.reset(ctx); err != nil {
			return err
		}
	}
	err := c.settle(ctx)
	if err == nil || ctx.Err() != nil || c.isShared(l) {
		return err
	}
	// A restart may do what patience could not.
	return c.inOrder(ctx, func(g *group, ctx context.Context) error {
		return together(ctx, g.nodes, func(n *node, ctx context.Context) error {
			return n.restart(ctx, "restarted: it was not healthy")
		})
	})
}

// settle has all nodes run, and returns when all are healthy, or have not been
// for some time.
func (c *cluster) settle(ctx context.Context) error {
	var until time.Time
	for {
		err := c.restore(ctx)
		if err != nil {
			return err
		}
		if until.IsZero() { // what the first takes is a start, and no time to settle
			until = time.Now().Add(c.k.settle)
		}
		// A node that is stopped takes a connection, and says nothing.
		look, cancel := context.WithDeadline(ctx, until)
		err = each(c.nodes, func(n *node) error { return n.health(look) })
		over := look.Err() != nil
		cancel()
		if err == nil || over {
			return err
		}
		select {
		case <-time.After(lookPause):
		case <-ctx.Done():
			return err
		}
	}
}

// start starts all nodes. Without all of them there is no cluster.
func (c *cluster) start(ctx context.Context, l *Hold, by *Ask) (err error) {
	if err := c.ask.checkOrder(); err != nil {
		return err
	}
	built, err := by.Build(ctx, c.k.engine.Root, c.k.Containers)
	if err != nil {
		return err
	}
	done, err := c.awaitStart(ctx, l, by)
	if err != nil {
		return err
	}
	defer done()
	c.test.Store(&by.Test)
	spares := c.k.takeSpares(by, c.grant())           // they go on starting while a place is made for them
	if c.ask.Engine != "" || c.ask.containers() > 0 { // nobody else sees to what there is on this machine
		c.k.Guard()
	}
	place, err := c.settleDown(ctx, built)
	if err == nil {
		c.populate(built, place, spares)
		if err = c.checkTemplates(); err == nil {
			err = c.boundedStart(by, func() error { return c.inOrder(ctx, (*group).start) })
		}
	} else {
		for _, s := range spares {
			c.k.Spares.giveBack(s)
		}
	}
	if err != nil {
		if !c.hung.Load() {
			c.bounded(func() { c.abandon(ctx); c.release() }) // the failure of the start is the one to return
		}
		return err
	}
	c.fresh = true
	return nil
}

// abandon ends a start that has failed.
func (c *cluster) abandon(ctx context.Context) {
	each(c.nodes, func(n *node) error {
		n.run.abandon(ctx)
		return nil
	})
	c.sweep()
}

func prepareError(op, path string, err error) error {
	if isTold(err) {
		return err
	}
	e := &engine.Error{Failure: diagnostics.Failure{Phase: diagnostics.PhasePrepare, Op: op, Path: path, Err: err}}
	diagnostics.Gather(context.Background(), &e.Failure) // now, because the files that have filled the disk are about to be removed
	return e
}

// isTold reports whether an error can be diagnosed, or has been.
func isTold(err error) bool {
	return errors.As(err, new(*engine.Error)) || errors.As(err, new(*diagnostics.Diagnosis))
}

// pids are the nodes' processes of now; 0 for those that have ended.
func (c *cluster) pids() []int {
	c.mu.Lock()
	nodes := c.nodes
	c.mu.Unlock()
	pids := make([]int, c.ask.Size())
	for i, n := range nodes {
		pids[i] = n.pid()
	}
	return pids
}

// reset gives an exclusive lease fresh data, in the way of each program.
func (c *cluster) reset(ctx context.Context) error {
	var anew []*node
	for _, g := range c.groups {
		if g.beginsAnew() {
			anew = append(anew, g.nodes...)
		}
	}
	if err := each(anew, func(n *node) error { return n.discard(ctx) }); err != nil {
		return err
	}
	c.sweep()
	err := c.inOrder(ctx, (*group).reset)
	c.fresh = err == nil && c.beginsAnew()
	return err
}

// restore has all nodes run that a lease has left paused or ended, and run the
// program of their group.
func (c *cluster) restore(ctx context.Context) error {
	return c.inOrder(ctx, func(g *group, ctx context.Context) error { return together(ctx, g.nodes, (*node).restore) })
}

// sweep ends what ended nodes have left outside their process groups.
func (c *cluster) sweep() []string {
	c.mu.Lock()
	nodes := c.nodes
	c.mu.Unlock()
	var ended []engine.Node
	for _, n := range nodes {
		ended = append(ended, n.lives.Ended()...)
	}
	if len(ended) == 0 {
		return nil
	}
	return c.engine().Sweep(ended)
}

// stopAll ends all nodes for good; those that do not by themselves are killed.
func (c *cluster) stopAll(ctx context.Context) {
	each(c.nodes, func(n *node) error {
		n.end(ctx)
		return nil
	})
	c.sweep()
}

// release gives back what a stopped cluster holds, but for its room: it may start again.
func (c *cluster) release() {
	c.mu.Lock()
	nodes, left := c.nodes, c.place
	c.nodes, c.groups, c.place = nil, nil, place{}
	c.mu.Unlock()
	left.leave()
	for _, n := range nodes {
		n.removeDisk()
		n.run.leave()
	}
	c.k.engine.Discard(c.dir)
}

// grant is the cluster's room on this machine; nil if it has none.
func (c *cluster) grant() *allowance.Grant {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.room
}

// vacate gives back the cluster's room.
func (c *cluster) vacate() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.room != nil {
		c.room.Release()
		c.room = nil
	}
}

// end stops a retired cluster.
func (c *cluster) end(ctx context.Context) {
	c.acting <- struct{}{} // what has it is being given up
	defer c.unlock()
	if c.nodes != nil {
		c.stopAll(ctx)
		c.release()
	}
	c.gone()
}

// gone gives back the room of a retired cluster, and has Close no longer wait for it.
func (c *cluster) gone() {
	c.vacate()
	c.k.mu.Lock()
	delete(c.k.leaving, c)
	c.k.mu.Unlock()
}

// info describes the cluster; without nodes while it has not been started.
func (c *cluster) info() Info {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := Info{ID: c.id, Program: c.ask.programs(), Build: buildOf(c.built), Started: c.made, Leases: []LeaseInfo{}}
	for _, x := range c.built {
		if x != nil {
			i.Inputs = append(i.Inputs, x.Inputs...)
		}
	}
	for _, n := range c.nodes {
		i.Nodes = append(i.Nodes, n.info())
	}
	for l := range c.holders {
		i.Leases = append(i.Leases, LeaseInfo{l.who, l.since, l.shared})
	}
	slices.SortFunc(i.Leases, func(a, b LeaseInfo) int { return a.Since.Compare(b.Since) })
	for _, l := range c.queue {
		i.Waiting = append(i.Waiting, l.who)
	}
	return i
}
