package runner

import (
	"context"
	"errors"
	"os"
	"sync/atomic"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/fault/clock"
)

// nodeClock is the feature that gives a node a clock of its own.
type nodeClock struct {
	passive
	own atomic.Pointer[clock.Clock] // nil while the node has the machine's
}

func (k *nodeClock) prepare(_ context.Context, s *startup) error {
	s.options.Clock = k.own.Load().ForStart()
	return nil
}

// attach fails if a process cannot run on the node's clock. The process lacks the clock only if that was set during its start.
func (k *nodeClock) attach(_ context.Context, p *supervisor.Process) error {
	c := k.own.Load().ForStart()
	if c == nil {
		return nil
	}
	if err := follow(c, p.Node); err != nil {
		return err
	}
	return clock.Check(c.Setting(), p.Node.PID())
}

func (k *nodeClock) do(_ context.Context, s *supervisor.Supervisor, op lease.Op, r *lease.Reply) (_ bool, err error) {
	switch {
	case op.Kind != lease.Clock:
		return false, nil
	case op.Clock.Check != nil:
		err = clock.Check(*op.Clock.Check, s.PID())
	case op.Clock.Set != nil:
		err = k.set(s, *op.Clock.Set)
	}
	r.Clock = k.own.Load().Status()
	return true, err
}

// set changes the clock. Calls must not overlap. It is not a command of the supervisor, because a start in progress may need the
// change in order to become ready. If the first change fails, the node stays as it was.
func (k *nodeClock) set(s *supervisor.Supervisor, setting clock.Setting) error {
	c := k.own.Load()
	first := c == nil
	if first {
		if err := clock.Check(setting, s.PID()); err != nil {
			return err
		}
		c = clock.New()
		k.own.Store(c)
	}
	if setting == (clock.Setting{}) { // a process that is not traced has the machine's time already
		return c.Set(setting)
	}
	if err := follow(c, s.Spawned()); err != nil {
		if first && c.Status().Started == 0 {
			k.own.Store(nil)
		}
		return err
	}
	if err := c.Set(setting); err != nil {
		return err
	}
	return follow(c, s.Spawned()) // a process may have started meanwhile, while the clock looked healed
}

func (k *nodeClock) taint() string {
	if k.own.Load() == nil {
		return ""
	}
	return "a test had changed its clock"
}

func (k *nodeClock) restore(context.Context, *supervisor.Process) { k.own.Store(nil) }

// follow puts a process, which may be nil or gone, on a clock.
func follow(c *clock.Clock, p engine.Node) error {
	if p == nil {
		return nil
	}
	local, ok := p.(interface{ UseClock(*clock.Clock) error })
	if !ok {
		return errors.New("the node is not a process of this machine")
	}
	if err := local.UseClock(c); !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	return nil
}
