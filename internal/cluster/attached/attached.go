// Package attached leases a cluster that is already running at the addresses in the configuration.
// dist uses the cluster as it is, and never changes it.
package attached

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/witness"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/runtime/diagnostics"
)

// An Owner is the [lease.Owner] of one attached cluster.
type Owner struct {
	Attach  *config.Attach
	Engine  engine.Engine // runs the command of the readiness probe
	Timeout time.Duration // for its nodes to answer
}

// Acquire implements [lease.Owner]. Only the size of the request matters.
func (o Owner) Acquire(ctx context.Context, r lease.Request) (*lease.Lease, error) {
	name := o.Attach.Name
	b := backend{o, config.View{Cluster: name}}
	info := lease.Info{ID: name, Program: name}
	for i, addrs := range o.Attach.Nodes[:r.Size()] {
		node := nodeproto.NodeName("", i)
		b.view.Nodes = append(b.view.Nodes, config.NodeView{Name: node, Addr: addrs})
		info.Nodes = append(info.Nodes, lease.NodeInfo{Name: node, Index: i, Program: name, Addr: addrs, State: lease.State{Up: true}})
	}
	if err := program.BuildProbe(ctx, &o.Attach.Ready, o.Engine.Root); err != nil {
		return nil, err
	}
	l := &lease.Lease{Info: info, Who: r.Who, Backend: b, Calls: lease.NoCalls(info.Nodes), Witness: witness.For(&r), Attached: true}
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	for i, err := range l.UntilHealthy(ctx, nil) {
		if err != nil {
			return nil, o.unreachable(info.Nodes[i], err, time.Since(began))
		}
	}
	return l, nil
}

func (o Owner) unreachable(n lease.NodeInfo, err error, elapsed time.Duration) error {
	var addrs []string
	for _, port := range slices.Sorted(maps.Keys(n.Addr)) {
		addrs = append(addrs, port+" = "+n.Addr[port])
	}
	f := diagnostics.Failure{
		Phase: diagnostics.PhasePrepare, Code: diagnostics.ClusterUnreachable, Op: "lease the attached cluster " + o.Attach.Name,
		Node: n.Name, Name: o.Attach.Name, Err: err, Details: []string{n.Name + ": " + strings.Join(addrs, ", ")},
		Limit: o.Timeout, Elapsed: elapsed,
	}
	if e, ok := errors.AsType[*engine.Error](err); ok { // it says what was asked, and what was answered
		f.Code, f.Err, f.Details = e.Code, e.Err, append(f.Details, e.Details...)
	}
	return &engine.Error{Failure: f}
}

// NoFaults returns the error of a fault in an attached cluster. op names the fault: "kill node-1".
func NoFaults(op, cluster string) error {
	return fmt.Errorf("%s: the node belongs to the attached cluster %s, and dist does not inject faults into attached clusters: a test that needs faults must use a [program.NAME]", op, cluster)
}

type backend struct {
	owner Owner
	view  config.View
}

func (b backend) Do(ctx context.Context, op lease.Op) (lease.Reply, error) {
	r, cluster := lease.Reply{State: lease.State{Up: true}}, b.view.Cluster
	switch op.Kind {
	case lease.Look, lease.End, lease.GiveBack:
		return r, nil
	case lease.Probe:
		b.view.Index = op.Node
		return r, program.Attached(ctx, b.owner.Engine, b.owner.Attach, b.view)
	case lease.Wait:
		return r, fmt.Errorf("the node belongs to the attached cluster %s, so dist does not manage its process", cluster)
	case lease.Exec, lease.ReadFile, lease.WriteFile:
		return r, fmt.Errorf("the node belongs to the attached cluster %s, of which dist knows only the addresses", cluster)
	}
	return r, NoFaults(op.Title(b.view.Nodes[op.Node].Name), cluster)
}
