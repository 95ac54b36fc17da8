package inject

import (
	"context"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/fault"
)

// Exit returns why a node is down. It returns fault.NoExit if its owner cannot be asked.
func (l Lease) Exit(node int) fault.Exit {
	switch e, _ := l.LastExit(node); {
	case e.Verdict == "":
		return fault.NoExit
	case e.Requested:
		return fault.ExitByOp
	case !e.Verdict.IsCrash():
		return fault.ExitByFault
	case e.Fails:
		return fault.ExitByCrash
	}
	return fault.ExitOfItsOwn
}

// AwaitExit returns nil when a node's current process has exited. It does not mark the exit as seen by the test.
func (l Lease) AwaitExit(ctx context.Context, node int) error {
	_, err := l.Do(ctx, lease.Op{Kind: lease.Wait, Node: node, Unattended: true})
	return err
}

// Lost returns the error that explains why a node is down. The test does not learn of that.
func (l Lease) Lost(ctx context.Context, node int) error {
	_, err := l.Do(ctx, lease.Op{Kind: lease.Explain, Node: node})
	return err
}
