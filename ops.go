package dist

import (
	"context"
	"slices"

	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/private"
	"github.com/distkit/dist/internal/text/nodeset"
)

// A Fault describes a fault injected by the test or by a schedule.
type Fault struct {
	// Kind is "kill", "cut", "disk-fail" and so on. docs/reference/fault-kinds.md lists the kinds and
	// what counts as a hit for each.
	Kind string
	// Nodes holds the names of the targets. For a link, senders come before receivers. "client"
	// stands for [Cluster.Client].
	Nodes []string
	// Hits counts the fault's effects so far, such as connections held or file operations failed. It is
	// -1 if dist cannot count. For a failpoint it is a lower bound, because the count ends when the
	// node is told to stop, or exits.
	Hits int64
}

// Faults returns the faults injected so far, in order, including those that have ended. It omits
// repairs such as Heal and Resume. For a [Cluster.Group], it returns the faults that target any of
// the group's nodes.
//
// Use it to check that a fault hit the traffic it was meant for.
func (c *Cluster) Faults() []Fault {
	var faults []Fault
	own := nodeset.Names(c.nodes)
	for _, a := range private.Get(c).Applied() {
		nodes := a.Op.Named()
		if !a.Op.IsRepair() && slices.ContainsFunc(nodes, func(name string) bool { return slices.Contains(own, name) }) {
			faults = append(faults, Fault{Kind: a.Op.Kind, Nodes: nodes, Hits: a.Hits})
		}
	}
	return faults
}

// injector applies a cluster's ops and reports them to the test. Package nemesis also uses it.
type injector = private.Field[*fault.Injector]

func (c *Cluster) apply(op fault.Op) error {
	c.held.T().Helper()
	in := private.Get(c)
	if c.tester == nil { // c comes from Try
		in = in.Logging(fault.Log{T: c.held.T(), Logf: c.held.Logf})
	}
	_, err := in.Apply(context.Background(), op)
	return c.tester.injected(err)
}

// refuse fails the test because of arguments that do not form a valid op.
func (c *Cluster) refuse(err error) error {
	c.held.T().Helper()
	if c.tester == nil { // c comes from Try
		return misuse.Mark(err)
	}
	c.held.Fail(err)
	return c.tester.injected(err)
}

func (n *Node) apply(ctx context.Context, kind string, args fault.Args) error {
	n.held.T().Helper()
	_, err := private.Get(n).Apply(ctx, fault.Op{Kind: kind, Nodes: []string{n.Name()}, Args: args})
	return n.tester.injected(err)
}
