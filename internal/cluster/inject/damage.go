package inject

import (
	"context"
	"errors"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/damage"
	"github.com/distkit/dist/runtime/diagnostics"
)

// damage flips bits in a file of a node, or truncates one. It is an op of the node's process, so
// that no restart happens meanwhile.
func (p processes) damage(ctx context.Context, c fault.Change) (fault.Result, error) {
	node, args := c.Node(), c.Op.Args
	info := p.Info.Nodes[node]
	if _, err := p.Do(ctx, lease.Op{Kind: lease.Quiesce, Node: node}); err != nil {
		return fault.Result{}, err
	}
	choose, amount := damage.FlipBits, args.Bits
	if c.Op.Kind == fault.Truncate {
		choose, amount = damage.Truncate, args.Bytes
	}
	selected := volume.Fault{Files: relativePattern(args.Files, info.Dir)}
	dir, err := damage.Open(info.Dir, selected.Matches)
	var plan damage.Plan
	if err == nil {
		defer dir.Close()
		plan, err = choose(dir.Files, amount, args.Offset, c.Op.Seed)
	}
	if errors.Is(err, damage.ErrNoFile) {
		err = fault.Missed(err)
	}
	if err == nil { // before the damage: the owner of the cluster has to know, even if this process is killed
		_, err = p.Do(ctx, lease.Op{Kind: lease.MarkDamaged, Node: node})
	}
	if err != nil {
		return fault.Result{}, failed(c, err)
	}
	if err := dir.Apply(plan); err != nil {
		return fault.Result{}, failed(c, err)
	}
	return fault.Result{Hits: plan.Hits(), Detail: plan}, nil
}

// excuse marks the error of an op as excused if damaged files account for it: the node has exited, or has not become ready.
func excuse(c fault.Change, err error) error {
	d, diagnosed := errors.AsType[*diagnostics.Diagnosis](err)
	notReady := diagnosed && (d.Code == diagnostics.ProgramNotReady || d.Code == diagnostics.NodeNotListening) ||
		c.Op.Kind == fault.Restart && errors.Is(err, context.DeadlineExceeded) // an owner in another process returns only this error
	if c.Damaged && c.Op.Kind != fault.Replace && (notReady || errors.As(err, new(*supervisor.LostError))) {
		return fault.Excused(err)
	}
	return err
}
