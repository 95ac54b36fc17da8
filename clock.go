package dist

import (
	"context"
	"time"

	"github.com/distkit/dist/internal/fault"
)

// A Clock is the clock of one node, or the clocks of all nodes of a cluster. Its faults need no
// change to the program and no root. They affect all processes of the node and no others, and last
// until [Clock.Heal] or the end of the test, through restarts. They can be injected while the node
// is down or paused.
//
//	n.Clock().Step(-30 * time.Second)
//	c.Clock().Rate(5)
//
// The node reads the time from this clock, and its absolute deadlines expire by it. The test's log
// names what the kernel keeps on the machine's clock, such as the times of files.
// The test's own clock does not change, and neither do dist's deadlines inside the node.
//
// Clocks need Linux on amd64 or arm64, nodes that are local processes, and the permission to
// ptrace them. As with other faults, an error also fails the test. docs/reference/clocks.md has the limits.
type Clock struct{ nodes []*Node }

// Clock returns the node's clock.
func (n *Node) Clock() *Clock { return &Clock{[]*Node{n}} }

// Clock returns the clocks of all nodes. Its methods change one node after the other, and stop at
// the first error.
func (c *Cluster) Clock() *Clock { return &Clock{c.nodes} }

// Step makes the wall clock jump by d, as settimeofday(2) would. The monotonic clock is not
// affected. Steps add up, and the result must lie in the years 1970 to 2149.
func (c *Clock) Step(d time.Duration) error {
	c.nodes[0].held.T().Helper()
	return c.apply(fault.ClockStep, fault.Args{Step: d})
}

// Rate makes the wall clock and the monotonic clock run at a multiple of real time, from 0.001 to
// 1000: at 5, timers fire five times sooner. It replaces an earlier rate, without a jump, so
// Rate(1) keeps what the clock has gained or lost.
//
// Rate works for Go programs only, and fails on a node that runs none.
func (c *Clock) Rate(factor float64) error {
	c.nodes[0].held.T().Helper()
	return c.apply(fault.ClockRate, fault.Args{Factor: factor})
}

// Heal ends all steps and rates: the wall clock jumps to the machine's time. The monotonic clock
// continues from where it is, so it never goes back.
func (c *Clock) Heal() error {
	c.nodes[0].held.T().Helper()
	return c.apply(fault.ClockHeal, fault.Args{})
}

func (c *Clock) apply(kind string, args fault.Args) error {
	c.nodes[0].held.T().Helper()
	for _, n := range c.nodes {
		if err := n.apply(context.Background(), kind, args); err != nil {
			return err
		}
	}
	return nil
}
