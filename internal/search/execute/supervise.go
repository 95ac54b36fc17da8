package execute

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/internal/fault"
)

// This file restarts services as their supervisor would in production: many services exit when their database is unreachable.

// lingering is how long after an outage a service may still be affected by it, for example through a dead connection in its pool.
const lingering = time.Second

// outages holds the ops that may have cut a node off from another node.
type outages struct {
	mu  sync.Mutex
	all []*outage
}

type outage struct {
	op    fault.Op
	ended time.Time // zero until the op has been undone, and its node is back
}

// begin is called before an op is applied.
func (o *outages) begin(op fault.Op) (end func(tookEffect bool)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	one := &outage{op: op}
	o.all = append(o.all, one)
	return func(tookEffect bool) {
		o.mu.Lock()
		defer o.mu.Unlock()
		one.ended = time.Now()
		o.all = slices.DeleteFunc(o.all, func(other *outage) bool { return other == one && !tookEffect })
	}
}

// beginOutage is outages.begin for a cluster with groups. In any other, no node has a dependency.
func (x *Executor) beginOutage(op fault.Op) (end func(tookEffect bool)) {
	if !x.grouped {
		return func(bool) {}
	}
	return x.outages.begin(op)
}

// between reports whether an op has cut a node off from its dependency in the last d.
func (o *outages) between(node, dependency string, d time.Duration) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.ContainsFunc(o.all, func(one *outage) bool {
		return (one.ended.IsZero() || time.Since(one.ended) < d) && separates(one.op, node, dependency)
	})
}

// minTimeout is the shortest delay that a service may treat as an outage.
const minTimeout = 100 * time.Millisecond

func separates(op fault.Op, node, dependency string) bool {
	from := func(a, b string) bool { return slices.Contains(op.Nodes, a) && slices.Contains(op.Peers, b) }
	isBriefDelay := op.Kind != fault.LostMessage && op.Args.Delay > 0 && op.Args.Delay < minTimeout
	switch layer := fault.Lookup(op.Kind).Layer; {
	case layer == fault.Clock, isBriefDelay:
		return false
	case layer != fault.Network:
		return op.Nodes[0] == dependency
	case op.Kind == fault.Partition:
		return slices.Contains(op.Nodes, dependency) && slices.Contains(op.Sides[0], node) != slices.Contains(op.Sides[0], dependency)
	}
	return from(node, dependency) || from(dependency, node)
}

// Deprived reports whether the steps are cutting a node off from a dependency that it needs, or have done so within lingering or
// within the last d. If such a node exits, the Executor restarts it. Deprived is safe for concurrent use.
func (x *Executor) Deprived(node string, d time.Duration) bool {
	restartable := x.members[node] != nil || slices.Contains(x.servers, node)
	return x.supervising.Load() && restartable && x.deprivedWithin(node, max(d, x.paced(lingering)))
}

func (x *Executor) deprivedWithin(node string, d time.Duration) bool {
	return slices.ContainsFunc(x.traffic.Needs(node), func(dependency string) bool {
		return x.outages.between(node, dependency, d) || x.Nodes.DownWithin(dependency, d)
	})
}

// supervise restarts the nodes of any group that have exited while they were Deprived, once their dependencies are back. dismiss
// waits until the outages no longer linger. Nodes that are still down then have to start.
func (x *Executor) supervise() (dismiss func()) {
	if !x.grouped {
		return nothing
	}
	x.supervising.Store(true)
	var wg sync.WaitGroup
	for _, n := range x.Lenient.Nodes() {
		m := cmp.Or(x.members[n.Name], &member{name: n.Name, turn: newTurn()})
		wg.Go(func() {
			for ; x.supervising.Load() && x.ctx.Err() == nil; x.sleep(x.supervisionInterval()) {
				if x.Nodes.Exit(m.name).Deprived() && !x.deprivedWithin(m.name, 0) {
					x.restartDeprived(m)
				}
			}
			x.restartDeprived(m)
		})
	}
	return func() {
		x.poll(x.paced(5*lingering), slowPoll, func() bool {
			return x.decided() || !slices.ContainsFunc(x.Lenient.Nodes(), func(n fault.Node) bool { return x.Deprived(n.Name, 0) })
		})
		x.supervising.Store(false)
		wg.Wait()
	}
}

// supervisionInterval is longer during a long fault in virtual time, where the checks would add up to many thousands.
func (x *Executor) supervisionInterval() time.Duration {
	if time.Until(x.RecessEnd()) > time.Minute {
		return time.Second
	}
	return 2 * slowPoll
}

func (x *Executor) restartDeprived(m *member) {
	m.lock()
	defer m.unlock()
	if (x.Nodes.Exit(m.name).Deprived() || m.unstarted) && !x.decided() {
		m.stale = true
		x.restart(m)
	}
}
