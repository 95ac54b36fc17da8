package dist

import (
	"context"
	"fmt"
	"time"

	"github.com/distkit/dist/internal/cluster/session/observe"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/sys/private"
)

// An Observation is the state of each node, which dist keeps asking for. It is safe for concurrent use.
type Observation[S any] struct {
	nodes    []*Node
	observer *observe.Observer
}

// Observe asks the nodes of a cluster or a group for their state, until the test ends. The HTML report of a failed test then
// shows each node's states over time, a failure shows their last states, and checks can run during faults:
//
//	status := dist.Observe(c, "raft", func(ctx context.Context, n *dist.Node) (Status, error) { … })
//	status.Always("one leader in a term", func(seen map[*dist.Node]Status) error { … })
//
// dist asks in rounds: about every 10 ms, less often in a search, and around each fault. ask is called for several nodes at once,
// but never for one that is down, paused or starting. An error or a silence leaves a node out of that round. A panic fails the test.
// ask runs in the test's process, where no fault of a node affects it, and has to return a copy of anything that the node
// goes on changing. Its context ends after two seconds, or after a quarter of the shortest duration given to
// [Observation.Converges] if that is longer, but after 30 seconds at most.
//
// On simulated embedded nodes, a round is one instant unless ask blocks. Elsewhere, its answers are a little apart.
//
// Each change is recorded as text, so keep the state small. The report shows the changes of each field of a struct
// separately.
func Observe[S any](c *Cluster, name string, ask func(ctx context.Context, n *Node) (S, error)) *Observation[S] {
	if c == nil || ask == nil || name == "" {
		misuse.Panic(fmt.Sprintf("dist: Observe(%q): it needs a cluster, a name and a function", name))
	}
	t := testToStop(c.held.T())
	t.Helper()
	nodes := c.Nodes()
	return &Observation[S]{nodes, observe.Start(t, observe.Config{
		Name: c.qualify(name), Tenant: c.held.Tenant, Faults: private.Get(c), Places: placesOf(nodes),
		Ask: func(ctx context.Context, i int) (any, error) { return ask(ctx, nodes[i]) },
	})}
}

// Always fails the test if check returns an error for any round. seen has the nodes that have answered, by the pointers of
// [Cluster.Nodes]. All checks of an observation run on one goroutine, so they may remember earlier rounds. They must not block.
//
// The test fails as "not checked" in three cases: the cluster has several nodes, but seen never holds more than one; one of
// the running nodes never appears in seen; or check never runs after a fault.
func (o *Observation[S]) Always(name string, check func(seen map[*Node]S) error) {
	o.add("Always", name, 0, check)
}

// Converges is like Always, for something that may take a while to become true. check is called for each set of nodes that no
// fault has disturbed for the given duration, during which they could reach each other, but no other node. That may be one side
// of a partition, or a single node. From then on check has to return nil, until a fault disturbs that set. The test also fails if
// a member has not answered for that long. An action of a search disturbs all nodes, and so does a fault of a node that is not
// observed.
//
// A search makes some faults last that long, and waits that long after healing, so call Converges before explore.T.Faults.
// Any other test has to run long enough after a fault itself, or it fails as "not checked". An overloaded machine gets more
// time, as in [Eventually]. Choose the shortest time that a correct system needs: what goes wrong and is repaired within it
// stays unseen.
func (o *Observation[S]) Converges(name string, within time.Duration, check func(seen map[*Node]S) error) {
	if within <= 0 {
		misuse.Panic(fmt.Sprintf("dist: Observation.Converges(%q, %v): the duration must be positive: for a check that must hold at all times, use Always", name, within))
	}
	o.add("Converges", name, within, check)
}

func (o *Observation[S]) add(method, name string, within time.Duration, check func(map[*Node]S) error) {
	if check == nil || name == "" {
		misuse.Panic(fmt.Sprintf("dist: Observation.%s(%q): it needs a name and a function", method, name))
	}
	added := o.observer.Add(name, within, func(states map[int]any) error {
		seen := make(map[*Node]S, len(states))
		for i, state := range states {
			seen[o.nodes[i]], _ = state.(S) // a nil interface has no type
		}
		return check(seen)
	})
	if !added {
		misuse.Panic(fmt.Sprintf("dist: Observation.%s(%q): the test that called Observe has ended: add the check before that", method, name))
	}
}

// NameMessages tells dist what the nodes say to each other. name gets the body of a request or a reply in HTTP, a message of gRPC, a
// datagram, or, for other protocols, the bytes of one write to a socket. It returns a text such as "MsgAppResp term=2
// index=7", or "" if it does not know the bytes. The report's diagram shows the whole name, and its first word is the kind
// of the message. A search may delay or lose the messages of one kind, unless they are datagrams.
//
// name must depend on nothing but the bytes. A panic counts as "". It applies to all groups. If there are several functions, the latest
// is tried first.
func (c *Cluster) NameMessages(name func(data []byte) string) {
	if name == nil {
		misuse.Panic("dist: Cluster.NameMessages: the function is nil")
	}
	c.held.AddNamer(name)
}

// qualify tells a name from the same one in another group.
func (c *Cluster) qualify(name string) string {
	if c.group == "" {
		return name
	}
	return name + " of " + c.group
}
