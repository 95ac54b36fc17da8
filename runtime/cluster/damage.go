package cluster

import (
	"context"
	"fmt"

	"github.com/distkit/dist/runtime/program"
)

// quiesce returns when nothing writes to the node's directory any more. acting is held.
func (n *node) quiesce() error {
	if _, running := n.lives.Now(); running {
		state := "running"
		if n.lives.Paused() {
			state = "paused"
		}
		return fmt.Errorf("the node is %s, and only a node that is down can be damaged: call Kill, Stop or PowerOff first", state)
	}
	if n.disk != nil {
		n.disk.Await() // without a server, nothing is under way
	}
	return nil
}

// markDamaged excuses the exits of the node's later processes. acting is held.
func (n *node) markDamaged() {
	n.hurt.setDamaged(true)
	n.c.damaged.Store(true)
}

// replace kills the node, and starts it with the directory of a new one. acting is held.
func (n *node) replace(ctx context.Context) error {
	if err := n.killLocked(killedByTest); err != nil {
		return err
	}
	if err := n.quiesce(); err != nil {
		return err
	}
	n.explain() // while the damage still accounts for an exit
	n.hurt.setDamaged(false)
	// The server of a disk stays, with its hits and the names that it has seen. It follows to the new directory.
	if r, ok := n.run.(*runsProgram); ok {
		spec := r.spec()
		r.prepared = nil
		if err := program.Prepare(ctx, r.engine, spec); err != nil {
			return err
		}
		r.prepared = spec.Program
	} else if err := program.Prepare(ctx, n.c.engine(), n.binarySpec()); err != nil {
		return err
	}
	return n.startLocked(ctx)
}
