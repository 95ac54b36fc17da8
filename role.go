package dist

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/session/eventually"
	"github.com/distkit/dist/internal/cluster/session/observe"
	"github.com/distkit/dist/internal/cluster/session/role"
	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/fault/clock/realtime"
)

// A Role is something that one node at a time is, such as the leader. It is safe for concurrent use.
type Role struct {
	cluster *Cluster
	name    string
	holds   func(context.Context, *Node) (bool, error)

	mu     sync.Mutex
	holder *Node // as last seen
	life   int   // of its process
}

// Role returns a role among the nodes of the cluster or group. holds asks one node whether it has the role. It is called for several
// nodes at once, but never for one that is down or paused, or an embedded one whose server has not started. An error counts as no.
//
//	leader := c.Role("leader", func(ctx context.Context, n *dist.Node) (bool, error) { … })
//	old := leader.Wait(ctx)
//	old.Kill()
//	next := leader.Wait(ctx, old)
//
// The test's report shows each new holder that Wait or Find has seen.
func (c *Cluster) Role(name string, holds func(ctx context.Context, n *Node) (bool, error)) *Role {
	if holds == nil {
		misuse.Panic(fmt.Sprintf("dist: Cluster.Role(%q): the function is nil", name))
	}
	return &Role{cluster: c, name: name, holds: holds}
}

// Wait asks the nodes, apart from those in except, every 10 ms. It returns a node once that is the only one to say yes, among those
// that answer within 150 ms.
//
// If ctx expires first, or 30 seconds pass if it has no deadline, Wait fails the test with the answer of each node, and stops it like
// t.Fatal. An overloaded machine gets more time, as in [Eventually].
func (r *Role) Wait(ctx context.Context, except ...*Node) (holder *Node) {
	t := r.cluster.held.T()
	t.Helper()
	r.cluster.tester.stopIfDoomed()
	limit := role.Timeout
	if deadline, ok := ctx.Deadline(); ok {
		limit = realtime.Until(deadline).Round(time.Millisecond)
	}
	nodes := slices.DeleteFunc(r.cluster.Nodes(), func(n *Node) bool {
		return slices.ContainsFunc(except, func(other *Node) bool { return other != nil && other.place == n.place })
	})
	var err error
	timeout := eventually.Patiently(t, limit, func(round context.Context) bool {
		round, cancel := context.WithCancel(round)
		defer cancel()
		defer context.AfterFunc(ctx, func() {
			if ctx.Err() == context.Canceled { // a deadline is the limit of each round
				cancel()
			}
		})()
		holder, err = r.await(round, nodes, false)
		return err == nil
	})
	if timeout != nil {
		t = testToStop(t)
		t.Helper()
		eventually.Fatal(t, timeout.Because("found no "+r.name, []blame.Check{{Calls: stack.OfUser(stack.Callers())}}).Text(fmt.Sprintf("dist: waited %s for the %s: %v", timeout.Within, r.name, err)))
	}
	return holder
}

// findTimeout keeps Find within the time that a search allows it.
const findTimeout = 200 * time.Millisecond

// Find is like Wait, but returns an error if no single node holds the role now. It takes at most 200 ms, and is made for
// explore.Role and nemesis.Who.
func (r *Role) Find(ctx context.Context) (*Node, error) {
	ctx, cancel := context.WithTimeout(ctx, realtime.Local(findTimeout))
	defer cancel()
	holder, err := r.await(ctx, r.cluster.nodes, true)
	if err != nil {
		return nil, fmt.Errorf("find the %s: %w", r.name, err)
	}
	return holder, nil
}

// await finds the holder among some nodes, and records it if it is new.
func (r *Role) await(ctx context.Context, nodes []*Node, once bool) (*Node, error) {
	candidates := make([]role.Candidate, len(nodes))
	for i, n := range nodes {
		candidates[i] = role.Candidate{Name: n.node.Name(), Ask: func(ctx context.Context) (bool, error) {
			if err := observe.PresenceOf(n.held.Tenant, n.node).Err; err != nil {
				return false, err
			}
			return r.holds(ctx, n)
		}}
	}
	i, err := role.Await(ctx, candidates, once)
	if err != nil {
		return nil, err
	}
	holder := nodes[i]
	r.mu.Lock()
	defer r.mu.Unlock()
	if life := holder.node.State().Incarnation; holder != r.holder || life != r.life {
		r.holder, r.life = holder, life
		holder.held.RecordRole(r.cluster.qualify(r.name), holder.node.Name())
	}
	return holder, nil
}
