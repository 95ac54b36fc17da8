//go:build linux && (amd64 || arm64)

package guest

import (
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/fault/clock"
	"github.com/distkit/dist/internal/sim/kernel"
	"github.com/distkit/dist/internal/sim/machine"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A simulatedNode implements engine.Node.
type simulatedNode struct {
	process *kernel.Process
	conn    *wire.Conn // nil for a program
	log     string
	logFrom int64
}

func (n *simulatedNode) PID() int              { return n.process.PID() }
func (n *simulatedNode) Conn() *wire.Conn      { return n.conn }
func (n *simulatedNode) LogFile() string       { return n.log }
func (n *simulatedNode) LogFrom() int64        { return n.logFrom }
func (n *simulatedNode) Done() <-chan struct{} { return n.process.Done }
func (n *simulatedNode) Pause() error          { return n.signal(unix.SIGSTOP) }
func (n *simulatedNode) Resume() error         { return n.signal(unix.SIGCONT) }

func (n *simulatedNode) Exit() diagnostics.Exit {
	if killer := n.process.Killer; killer != 0 {
		return diagnostics.Exit{Code: -1, Signal: killer.String()}
	}
	return diagnostics.Exit{Code: n.process.Status}
}

func (n *simulatedNode) Kill() error {
	machine.InKernel(func() { n.process.Signal(unix.SIGKILL) })
	if n.conn != nil {
		n.conn.Close()
	}
	return nil
}

func (n *simulatedNode) Interrupt(name string) error {
	signal := unix.SignalNum(name)
	if signal == 0 {
		return fmt.Errorf("there is no signal %q on this system", name)
	}
	return n.signal(signal)
}

func (n *simulatedNode) signal(s syscall.Signal) error {
	if n.process.Exited() {
		return os.ErrProcessDone
	}
	machine.InKernel(func() { n.process.Signal(s) })
	return nil
}

// UseClock is for package supervisor.
func (n *simulatedNode) UseClock(c *clock.Clock) error {
	if n.process.Exited() {
		return os.ErrProcessDone
	}
	c.Drive(n)
	return nil
}

// SetClock and Exited implement clock.Follower.
func (n *simulatedNode) SetClock(s clock.Setting) {
	machine.InKernel(func() { n.process.Host.SetClock(s.Offset, s.Rate) })
}

func (n *simulatedNode) Exited() bool { return n.process.Exited() }
