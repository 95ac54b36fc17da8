package clients

import (
	"sync/atomic"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/failure/evidence"
)

// This file notices a dial function that ignores its node. All clients then talk to one server, so a stale follower is never read,
// although the history says that each node has answered.

// A target is what is known of the dials of one node.
type target struct {
	use     *tenant.Use
	reached int64       // use.Reached when the workload began
	unnamed atomic.Bool // a dial has succeeded without asking for the node's name
}

// targetsOf returns nil if there is no choice of nodes, or if the test has no lease.
func targetsOf(test string, nodes []*dist.Node) map[*dist.Node]*target {
	h := tenant.Current.Get(scope.Named(test))
	if h == nil || len(nodes) < 2 {
		return nil
	}
	targets := make(map[*dist.Node]*target)
	for _, n := range nodes {
		use := h.UseOf(n.Name())
		targets[n] = &target{use: use, reached: use.Reached.Load()}
	}
	return targets
}

// watch calls the dial function of a target, which may be nil. Other goroutines may ask for the node's name too, so only a dial
// during which nobody has proves anything.
func (t *target) watch(dial func() (any, error)) (any, error) {
	if t == nil {
		return dial()
	}
	named := t.use.Named.Load()
	adapter, err := dial()
	if err == nil && t.use.Named.Load() == named {
		t.unnamed.Store(true)
	}
	return adapter, err
}

// evidenceOfDials returns an item for each running node. An adapter may keep its node and use it later, so all of the workload's time counts.
func (d *Driver) evidenceOfDials() (list evidence.List) {
	if d.targets == nil {
		return nil
	}
	for _, n := range d.nodes {
		if !n.Running() { // its adapters may have had no time to use it
			continue
		}
		t := d.targets[n]
		isUsed := !t.unnamed.Load() || t.use.Reached.Load() > t.reached
		list = append(list, evidence.Dial.Item(n.Name(), isUsed, evidence.Always, "neither the dial function nor its adapter has used this node, so its clients may all be talking to another"))
	}
	return list
}
