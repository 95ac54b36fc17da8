package nemesis

import (
	"context"
	"errors"
	"sync"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/private"
)

// onNodes returns the fault that applies op to each target, and follows the life cycle of its kind.
func onNodes(what string, v Victims, op fault.Op) Fault {
	kind := fault.Lookup(op.Kind)
	op.Overlay = kind.Layer != fault.Process
	return builtin(func(s *Scene) (Strike, error) {
		c := &cycle{what: what, op: op, lifeCycle: kind.LifeCycle, applied: make(map[*dist.Node]fault.Op)}
		s.permanent = s.permanent || c.lifeCycle.Harm != fault.Unharmed
		switch {
		case c.lifeCycle.Harm == fault.Damaged:
			return on(what, v, c.damage, nil, op).Plan(s)
		case c.lifeCycle.Fate == fault.Restarted:
			return on(what, v, c.start, nil, op).Plan(s)
		}
		return on(what, v, c.inject, c.undo, op).Plan(s)
	})
}

// A cycle injects and undoes one fault in one round. Its methods run concurrently for all targets.
type cycle struct {
	what      string
	op        fault.Op // Nodes is set for each target
	lifeCycle fault.LifeCycle

	mu      sync.Mutex // also guards Scene.mayExit
	applied map[*dist.Node]fault.Op
}

// apply applies an op to a node, with the seeds of the round. It returns the op with its ID.
func (s *Scene) apply(ctx context.Context, n *dist.Node, op fault.Op) (fault.Op, error) {
	s.T.Helper()
	op.Nodes = []string{n.Name()}
	a, err := private.Get(n).Seeded(s.seeds).Apply(ctx, op)
	return a.Op, err
}

func (c *cycle) inject(ctx context.Context, s *Scene, n *dist.Node) error {
	s.T.Helper()
	op, err := s.apply(ctx, n, c.op)
	if err == nil && c.lifeCycle.Armed && op.Lasts() && s.armed != nil {
		s.armed(op.Kind+" "+op.Args.Name, op)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.applied[n] = op
	return err
}

func (c *cycle) undo(ctx context.Context, s *Scene, n *dist.Node) error {
	s.T.Helper()
	if err := c.repair(ctx, s, n); err != nil || !c.lifeCycle.Holds() {
		return err
	}
	if c.lifeCycle.Fate != fault.MayExit || !n.Running() {
		return s.Restart(ctx, n)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s.mayExit = append(s.mayExit, n)
	return nil
}

// repair undoes the op on a node, as far as that is possible without a restart.
func (c *cycle) repair(ctx context.Context, s *Scene, n *dist.Node) (err error) {
	s.T.Helper()
	c.mu.Lock()
	op := c.applied[n]
	c.mu.Unlock()
	switch {
	case c.lifeCycle.Repair != "":
		_, err = s.apply(ctx, n, fault.Op{Kind: c.lifeCycle.Repair})
	case op.Overlay && private.Get(n).IsActive(op.ID):
		_, err = s.apply(ctx, n, op.Undo())
	}
	return err
}

func (c *cycle) start(ctx context.Context, s *Scene, n *dist.Node) error {
	s.T.Helper()
	if _, err := s.apply(ctx, n, c.op); err != nil || s.schedule == nil {
		return err
	}
	return s.schedule.started(ctx, n)
}

func (c *cycle) damage(ctx context.Context, s *Scene, n *dist.Node) error {
	s.T.Helper()
	if err := n.Kill(); err != nil {
		return err
	}
	_, err := s.apply(ctx, n.Try(), c.op)
	if s.schedule != nil {
		err = s.schedule.noteDamage(c.what, err)
	}
	return errors.Join(err, s.Restart(ctx, n))
}
