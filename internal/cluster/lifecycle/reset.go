package lifecycle

import (
	"context"
	"slices"
	"time"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/runner"
	"github.com/distkit/dist/internal/cluster/supervisor"
)

// This file handles the time between leases.

// resetsByRestart reports whether a group is reset by restarting its nodes on empty directories.
func resetsByRestart(g lease.Group) bool {
	return g.Program == nil || !slices.Contains([]string{"none", "exec", "send"}, g.Program.Reset.Mode)
}

// ResetsByRestart reports whether Reset restarts all nodes of a cluster on empty directories.
func ResetsByRestart(r *lease.Request) bool {
	return !slices.ContainsFunc(r.Groups, func(g lease.Group) bool { return !resetsByRestart(g) })
}

// RestartsAny is like ResetsByRestart, for at least one group.
func RestartsAny(r *lease.Request) bool { return slices.ContainsFunc(r.Groups, resetsByRestart) }

// Reset gives the nodes fresh data, according to each program's reset setting:
//
//   - "restart": all nodes stop, within half a second, and start over on empty directories.
//   - A command or a request: it is run for one node after the other, and they keep running.
//   - "none": the data stays.
func (c *Cluster) Reset(ctx context.Context) error {
	var restarting []*node
	for _, g := range c.groups {
		if resetsByRestart(g.Group) {
			restarting = append(restarting, g.nodes...)
		}
	}
	err := c.commandAll(restarting, func(n *node, control *supervisor.Control) error {
		n.reviewed.Store(0) // it starts over with an empty log
		return control.Discard(ctx, "stopped: its cluster is being reset")
	})
	if err != nil {
		return err
	}
	c.sweep()
	return c.inOrder(ctx, func(g *group, ctx context.Context) error {
		switch {
		case resetsByRestart(g.Group):
			return c.commandPrograms(ctx, g, (*runner.Program).StartOver)
		case g.Program.Reset.Mode == "none":
			return nil
		}
		if err := c.commandPrograms(ctx, g, (*runner.Program).Repair); err != nil {
			return err
		}
		for _, p := range g.programs { // not at once: a command may concern the whole cluster
			if err := p.RunReset(ctx); err != nil {
				return err
			}
		}
		return nil
	})
}

func (c *Cluster) commandPrograms(ctx context.Context, g *group, f func(*runner.Program, context.Context, *supervisor.Control) error) error {
	return g.allOrNone(ctx, func(ctx context.Context, i int) error {
		return c.command(g.nodes[i], func(control *supervisor.Control) error { return f(g.programs[i], ctx, control) })
	})
}

// NeedsRepair reports whether a node is down or paused, or a test has tainted its process.
func (c *Cluster) NeedsRepair() bool {
	return slices.ContainsFunc(c.nodes, func(n *node) bool {
		s := n.state()
		return !s.Up || s.Paused || n.runner.Taint() != ""
	})
}

// Repair undoes what NeedsRepair looks for. The data stays.
func (c *Cluster) Repair(ctx context.Context) error {
	return c.inOrder(ctx, func(g *group, ctx context.Context) error {
		return c.commandPrograms(ctx, g, (*runner.Program).Repair)
	})
}

// Probe checks each node once.
func (c *Cluster) Probe(ctx context.Context) error {
	return each(c.nodes, func(i int) error {
		c.nodes[i].supervisor.Settle(ctx) // an exit during standby may not have been seen yet
		return c.nodes[i].supervisor.Probe(ctx)
	})
}

// probeInterval is the time between two probes of nodes that are recovering.
const probeInterval = 50 * time.Millisecond

// Recover repairs the nodes until all are healthy. The timeout starts after the first repair, because that repair's duration is
// startup time, not recovery time.
func (c *Cluster) Recover(ctx context.Context, timeout time.Duration) error {
	if err := c.Repair(ctx); err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, timeout) // a stopped process accepts connections, and never answers
	defer cancel()
	for {
		err := c.Probe(limited)
		if err == nil {
			return nil
		}
		select {
		case <-time.After(probeInterval):
		case <-limited.Done():
			return err
		}
		if err := c.Repair(ctx); err != nil {
			return err
		}
	}
}

// Restart restarts all nodes, and keeps their data.
func (c *Cluster) Restart(ctx context.Context) error {
	return c.inOrder(ctx, func(g *group, ctx context.Context) error {
		return c.commandPrograms(ctx, g, func(_ *runner.Program, ctx context.Context, control *supervisor.Control) error {
			if err := control.Stop(ctx, "restarted: it was not healthy"); err != nil {
				return err
			}
			return control.Start(ctx)
		})
	})
}
