package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/config"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/program"
)

// Attached is the Owner of a cluster that already runs at the addresses in the configuration.
// dist uses it as it is, and never changes it.
type Attached struct {
	*config.Attach
	Engine  engine.Engine // for the command of its ready
	Timeout time.Duration // how long its nodes may take to answer
}

// Lease implements Owner. Of the Ask only the number of nodes matters.
func (o *Attached) Lease(ctx context.Context, a Ask) (Lease, error) {
	l := &attached{o: o, view: config.View{Cluster: o.Name}}
	for i, addrs := range o.Nodes[:a.Size()] {
		l.view.Nodes = append(l.view.Nodes, config.NodeView{Name: NodeName("", i), Addr: addrs})
	}
	if err := program.BuildProbe(ctx, &o.Ready, o.Engine.Root); err != nil {
		return nil, err
	}
	begin := time.Now()
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	for i, err := range UntilHealthy(ctx, l, nil) {
		if err == nil {
			continue
		}
		n := l.view.Nodes[i]
		var addrs []string
		for _, port := range slices.Sorted(maps.Keys(n.Addr)) {
			addrs = append(addrs, port+" = "+n.Addr[port])
		}
		f := diagnostics.Failure{
			Phase: diagnostics.PhasePrepare, Code: diagnostics.ClusterUnreachable, Op: "lease the attached cluster " + o.Name,
			Node: n.Name, Name: o.Name, Err: err, Details: []string{n.Name + ": " + strings.Join(addrs, ", ")},
			Limit: o.Timeout, Elapsed: time.Since(begin),
		}
		if e, ok := errors.AsType[*engine.Error](err); ok { // what was asked, and what was answered
			f.Code, f.Err, f.Details = e.Code, e.Err, append(f.Details, e.Details...)
		}
		return nil, &engine.Error{Failure: f}
	}
	return l, nil
}

// An attached is a Lease of an Attached.
type attached struct {
	o    *Attached
	view config.View
}

// Info implements Lease.
func (l *attached) Info() Info {
	i := Info{ID: l.o.Name, Program: l.o.Name}
	for index, n := range l.view.Nodes {
		i.Nodes = append(i.Nodes, NodeInfo{Name: n.Name, Index: index, Program: l.o.Name, Addr: n.Addr, Used: true, State: State{Up: true}})
	}
	return i
}

// State implements Lease. The lease began only because all nodes were running.
func (l *attached) State(context.Context, int) (State, error) { return State{Up: true}, nil }

// Health implements Lease.
func (l *attached) Health(ctx context.Context, nodes []int) ([]error, error) {
	if nodes == nil {
		for i := range l.view.Nodes {
			nodes = append(nodes, i)
		}
	}
	errs := make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		wg.Go(func() {
			v := l.view
			v.Index = node
			errs[i] = program.Attached(ctx, l.o.Engine, l.o.Attach, v)
		})
	}
	wg.Wait()
	return errs, nil
}

// Wait implements Lease.
func (l *attached) Wait(_ context.Context, node int) (diagnostics.Exit, error) {
	return diagnostics.Exit{}, fmt.Errorf("wait for the end of %s: the node belongs to the attached cluster %s, and is no process of dist", l.view.Nodes[node].Name, l.o.Name)
}

func (l *attached) refuse(a Action, node int) error {
	return fmt.Errorf("%s %s: the node belongs to the attached cluster %s, and dist does not inject faults into attached clusters: a test that needs faults must use a [program.NAME]", a, l.view.Nodes[node].Name, l.o.Name)
}

// Act implements Lease.
func (l *attached) Act(_ context.Context, node int, a Action) (State, error) {
	return State{Up: true}, l.refuse(a, node)
}

// RestartAs implements Lease.
func (l *attached) RestartAs(_ context.Context, node int, _ As) (State, []string, error) {
	return State{Up: true}, nil, l.refuse(Restart, node)
}

// Failpoint implements Lease.
func (l *attached) Failpoint(_ context.Context, node int, _, _ string) error {
	return l.refuse(setFailpoint, node)
}

// Release implements Lease.
func (l *attached) Release(_ context.Context, _ bool, look func(Report)) (Report, error) {
	if look != nil {
		look(Report{})
	}
	return Report{}, nil
}
