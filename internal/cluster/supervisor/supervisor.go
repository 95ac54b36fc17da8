// Package supervisor runs the processes of one node. It is the only code that starts, signals or
// judges them.
//
// Commands change the node, one at a time: see [Supervisor.Do]. Reading its state, by
// [Supervisor.Current], changes nothing and takes no lock.
//
// One goroutine waits for each process. It collects the [Evidence], has [Classify] judge it, and
// publishes the [Exit]. Until then the process counts as running, so every caller sees the same
// verdict. Whether a test has noticed an exit is tracked by its lease, not by this package.
package supervisor

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A Config describes a node.
type Config struct {
	Name    string
	Cluster string // its ID, for errors
	Dir     string // for the node's data
	Log     string // its log file; "" selects the log file of its first process
	Runner  Runner
	Disk    Disk // nil if it has none of its own
	Late    bool // the node counts as healthy before its first start
	Remote  bool // the node is not on this machine, so diagnoses ignore this machine's state

	Listener Listener // may be nil
}

// A Listener is told what happens to a node. Its methods must not run commands.
type Listener interface {
	// Spawned is called when a process exists, before it is ready.
	Spawned(engine.Node)
	// Started is called when a start is over.
	Started(Started, error)
	// Exited is called once for each Process, before any other code can see its exit.
	Exited(*Exit)
}

type noListener struct{}

func (noListener) Spawned(engine.Node)    {}
func (noListener) Started(Started, error) {}
func (noListener) Exited(*Exit)           {}

// A Supervisor runs the processes of one node. It is safe for concurrent use.
type Supervisor struct {
	node    *node
	control chan *Control // the lock: it holds the Control while no command runs
}

// New returns the supervisor of a node that has not been started.
func New(c Config) *Supervisor {
	if c.Listener == nil {
		c.Listener = noListener{}
	}
	n := &node{Config: c, disk: &diskWatch{disk: c.Disk}}
	n.last.Store(new(entry))
	n.unswept.Store(n.last.Load())
	s := &Supervisor{node: n, control: make(chan *Control, 1)}
	s.control <- &Control{node: n}
	return s
}

// Do runs a command after the earlier commands have finished. The command must not keep the Control.
func (s *Supervisor) Do(command func(*Control) error) error {
	c := <-s.control
	defer func() { s.control <- c }()
	return command(c)
}

// Begin is the command that starts the node together with its cluster. A late node stays down.
func (s *Supervisor) Begin(ctx context.Context) error {
	if s.node.Late {
		return nil
	}
	c := <-s.control
	defer func() { s.control <- c }()
	return c.Launch(ctx, false)
}

// ErrBusy is returned by TryDo while another command runs.
var ErrBusy = errors.New("the node is being started or stopped")

// TryDo is Do, but does not wait.
func (s *Supervisor) TryDo(command func(*Control) error) error {
	select {
	case c := <-s.control:
		defer func() { s.control <- c }()
		return command(c)
	default:
		return ErrBusy
	}
}

// Name returns the node's name.
func (s *Supervisor) Name() string { return s.node.Name }

// Current returns the node's latest process, running or not; nil before the first.
func (s *Supervisor) Current() *Process { return s.node.current() }

// Spawned returns the process that was started last, ready or not; nil before the first.
func (s *Supervisor) Spawned() engine.Node { return s.node.spawned() }

// PID returns the ID of the node's process, ready or not; 0 if it has none now.
func (s *Supervisor) PID() int { return s.node.pid() }

// LogFile returns the file with the node's output; "" if it has none yet.
func (s *Supervisor) LogFile() string { return s.node.logFile() }

// Cursor returns the present position among the node's processes.
func (s *Supervisor) Cursor() Cursor { return Cursor{s.node.last.Load()} }

// Probe checks once whether the node is healthy. The error is a *LostError if its process has exited.
func (s *Supervisor) Probe(ctx context.Context) error {
	n := s.node
	op := "ask " + n.Name + " whether it is healthy"
	p := n.current()
	if p == nil && n.Late {
		return nil
	}
	if !p.stillRunning() {
		err := s.TryDo(func(*Control) error {
			if p = n.current(); p.Running() {
				return nil
			}
			return n.lost(p, op, nil)
		})
		if err == ErrBusy {
			return fmt.Errorf("%s is being restarted", n.Name)
		} else if err != nil {
			return err
		}
	}
	if p.Paused() {
		return fmt.Errorf("%s is paused", n.Name)
	}
	switch err := n.Runner.Probe(ctx, p); {
	case errors.Is(err, wire.ErrClosed):
		return s.Disconnected(ctx, p, op, err)
	case err != nil && !p.stillRunning():
		return n.lost(p, op, err)
	default:
		return err
	}
}

// exitTimeout is how long a process may take to be gone once it has begun to exit.
const exitTimeout = 2 * time.Second

// Disconnected returns the error of an operation that has lost the control channel of a process: a
// *LostError, unless ctx ends first. A process that lives on without its channel is killed.
func (s *Supervisor) Disconnected(ctx context.Context, p *Process, op string, cause error) error {
	select {
	case <-p.Node.Done():
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(exitTimeout):
		p.Node.Kill()
	}
	if p.stillRunning() {
		return fmt.Errorf("%s: %w", op, cause)
	}
	return s.node.lost(p, op, cause)
}

// Settle waits for the verdict on a process that is exiting. The kernel closes the process's connections a moment before it
// reports the exit, so a test may have seen a closed connection but not yet the exit.
func (s *Supervisor) Settle(ctx context.Context) { s.node.settle(ctx) }

// Diagnose diagnoses a failure of the node.
func (s *Supervisor) Diagnose(f diagnostics.Failure) *diagnostics.Diagnosis {
	return s.node.diagnose(f)
}

// SetDiskFaults replaces the faults of the node's disk, which it must have.
func (s *Supervisor) SetDiskFaults(faults []volume.Fault) error { return s.node.disk.setFaults(faults) }

// DiskFailed reports whether a disk fault would excuse the exit of p, which must be current.
func (s *Supervisor) DiskFailed(p *Process) bool { return p.damaged || s.node.disk.hasFailed() }

// ForgetDiskFaults resets the record of disk faults, so that they excuse no exit in the next lease.
func (s *Supervisor) ForgetDiskFaults() {
	if s.node.disk.reset(); s.node.Disk != nil {
		s.node.Disk.ForgetCrashes()
	}
}

// Unswept returns each exited process whose surviving children count as leaks. It returns a process only once. If a process had
// no chance to stop its children, they do not count, unless the node stays down after a kill. Otherwise each round of a fault
// schedule would list them.
func (s *Supervisor) Unswept() (exited []engine.Node) {
	for e := s.node.unswept.Load(); e != nil; e = e.next.Load() {
		s.node.unswept.Store(e)
		if p := e.process; p != nil && !p.stillRunning() && !p.swept.Swap(true) {
			exited = append(exited, p.Node)
		}
	}
	return exited
}
