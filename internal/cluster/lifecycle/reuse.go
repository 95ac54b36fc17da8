package lifecycle

import (
	"context"
	"errors"

	"github.com/distkit/dist/internal/cluster/runner"
)

// This file passes a cluster of the test binary from one test to the next; see lease.Request.IsReusable.

// binaries returns the runner of each node, if all of them run the test binary.
func (c *Cluster) binaries() (all []*runner.Binary) {
	for _, g := range c.groups {
		all = append(all, g.binaries...)
	}
	return all
}

// eachBinary calls f for all nodes at once, which must all run the test binary.
func (c *Cluster) eachBinary(f func(*runner.Binary, *node) error) error {
	binaries := c.binaries()
	return each(c.nodes, func(i int) error { return f(binaries[i], c.nodes[i]) })
}

// resetBinaries ends the lease on all processes, and reports whether they are all clean.
func (c *Cluster) resetBinaries(ctx context.Context) bool {
	return nil == c.eachBinary(func(b *runner.Binary, n *node) error {
		if !b.Reset(ctx, n.supervisor) {
			return errors.New("it is not clean")
		}
		return nil
	})
}

// Clear removes the files and the logs of a reusable cluster's last test, and reports whether the cluster can serve another.
func (c *Cluster) Clear() bool {
	return c.isIdleBinary.Load() && nil == c.eachBinary(func(b *runner.Binary, n *node) error {
		n.reviewed.Store(0)
		return b.Clear(n.supervisor)
	})
}

// Reassign tells the processes of a reusable cluster that they belong to another test.
func (c *Cluster) Reassign(ctx context.Context, test string) error {
	c.Recorder.SetTest(test)
	for i, b := range c.binaries() { // waking another thread would take longer
		if err := b.Reassign(ctx, c.nodes[i].supervisor); err != nil {
			c.isIdleBinary.Store(false) // an exit between two tests is not the fault of either
			return err
		}
	}
	return nil
}
