package dist

import (
	"context"
	"time"

	"github.com/distkit/dist/internal/fault"
)

// A Clock is the clock of one node, or of all nodes in a cluster. Clock faults need neither root
// nor changes to the program. They affect all of the node's processes and no others, and persist
// across restarts until [Clock.Heal] or the end of the test. They can be injected while the node is
// down or paused.
//
//	n.Clock().Step(-30 * time.Second)
//	c.Clock().Rate(5)
//
// The node's time readings and absolute deadlines follow this clock. Some times that the kernel
// reports, such as file timestamps, do not follow it; the test log lists them. The test's own clock
// and dist's deadlines inside the node are not affected.
//
// Clock faults need Linux on amd64 or arm64, nodes that are local processes, and permission to
// ptrace them. As with other faults, an error also fails the test. See docs/reference/clocks.md for
// the limits.
type Clock struct{ nodes []*Node }

// Clock returns the node's clock.
func (n *Node) Clock() *Clock { return &Clock{[]*Node{n}} }

// Clock returns the clocks of all nodes. Its methods change one node at a time, and stop at the
// first error.
func (c *Cluster) Clock() *Clock { return &Clock{c.nodes} }

// Step makes the wall clock jump by d, as settimeofday(2) would. The monotonic clock is not
// affected. Steps add up, and the result must lie in the years 1970 to 2149.
func (c *Clock) Step(d time.Duration) error {
	c.nodes[0].held.T().Helper()
	return c.apply(fault.ClockStep, fault.Args{Step: d})
}

// Rate makes the wall and monotonic clocks run at a multiple of real time, from 0.001 to 1000: at
// 5, timers fire five times sooner. It replaces the previous rate without a jump, so Rate(1) keeps
// the accumulated skew.
//
// Rate affects only Go programs, and fails if the node runs none.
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
