package supervisor

import (
	"errors"
	"os"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/fault/clock"
)

// Clock returns the node's own clock; nil if it has the machine's.
func (s *Supervisor) Clock() *clock.Clock { return s.node.clock.Load() }

// SetClock changes the node's clock. Calls must not overlap. It is not a command, because a start in progress may need the
// change in order to become ready. If the first change fails, the node stays as it was.
func (s *Supervisor) SetClock(setting clock.Setting) error {
	n := s.node
	c := n.clock.Load()
	first := c == nil
	if first {
		if err := clock.Check(setting, n.pid()); err != nil {
			return err
		}
		c = clock.New()
		n.clock.Store(c)
	}
	if setting == (clock.Setting{}) { // a process that is not traced has the machine's time already
		return c.Set(setting)
	}
	if err := follow(c, n.spawned()); err != nil {
		if first && c.Status().Started == 0 {
			n.clock.Store(nil)
		}
		return err
	}
	if err := c.Set(setting); err != nil {
		return err
	}
	return follow(c, n.spawned()) // a process may have started meanwhile, while the clock looked healed
}

// checkClock returns an error if a process that has just become ready cannot run on the node's clock. The process lacks the
// clock only if the clock was set during its start.
func (n *node) checkClock(p engine.Node) error {
	c := n.clock.Load().ForStart()
	if c == nil {
		return nil
	}
	if err := follow(c, p); err != nil {
		return err
	}
	return clock.Check(c.Setting(), p.PID())
}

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
