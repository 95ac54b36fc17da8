package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/text/nodeset"
	"github.com/distkit/dist/runtime/diagnostics"
)

// This file has the operations that decide how and where a node runs next.

// start starts the node, and the functions that it serves.
func (o *operation) start(ctx context.Context, c *supervisor.Control) error {
	cluster := o.tenancy.cluster
	o.node.lastTry.Store(math.MaxInt64)
	began := cluster.tries.Add(1)
	defer func() { o.node.lastTry.Store(cluster.tries.Add(1)) }()
	noWait := o.Fault.Args.Start != nil && o.Fault.Args.Start.NoWait
	var err error
	if hub := cluster.hub.Load(); hub != nil {
		err = hub.Start(ctx, o.Node, o.Title(o.node.Name), c, noWait)
	} else {
		err = c.Launch(ctx, noWait)
	}
	if d, ok := errors.AsType[*diagnostics.Diagnosis](err); ok && d.Code == diagnostics.NodePanic && o.node.Group.Embedded {
		d.Remedies = append(d.Remedies, survivingVariables)
	}
	e, ok := errors.AsType[*engine.Error](err)
	if !ok || e.Code != diagnostics.ProgramNotReady {
		return err
	}
	if down := cluster.downSince(began); down != nil {
		e.Details = append([]string{fmt.Sprintf("down at the time: %s; if %s needs its peers to become ready, start them together with Cluster.Start, or pass dist.NoWait to Node.Start",
			nodeset.Format(down), o.node.Name)}, e.Details...)
	}
	return err
}

const survivingVariables = "package variables survive the restart of an embedded node: " +
	"if the server registers something globally, such as a metric, give each start a registry of its own"

// downSince returns the names of the nodes that are down, and that nobody has tried to start since a value of c.tries.
func (c *Cluster) downSince(try int64) (names []string) {
	for _, n := range c.nodes {
		if n.lastTry.Load() < try && !n.supervisor.Current().Running() {
			names = append(names, n.Name)
		}
	}
	return names
}

func checkMove(o *operation) error {
	return o.tenancy.cluster.placement.CheckMove(&o.node.Site, o.node.Group.Embedded)
}

func move(_ context.Context, o *operation, c *supervisor.Control) error {
	cluster := o.tenancy.cluster
	if err := checkMove(o); err != nil {
		return err
	}
	if err := c.Kill("moved by the test"); err != nil {
		return err
	}
	cluster.spoiled.Store(true)
	if err := cluster.placement.Move(&o.node.Site, o.node.Group.Ports); err != nil {
		return err
	}
	cluster.describePeers()
	o.reply.Node = o.node.describe()
	return nil
}

func signal(_ context.Context, o *operation, c *supervisor.Control) error {
	if o.node.Group.Embedded {
		return errors.New("an embedded node shares the signals of the test's process: call the server's method instead")
	}
	return c.Signal(o.Fault.Args.Signal)
}
