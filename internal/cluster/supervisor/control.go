package supervisor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/sys/standby"
)

// A Control is the exclusive right to change a node. When one of its methods has ended a process,
// the exit has been published.
type Control struct {
	node         *node
	incarnations int  // processes so far
	damaged      bool // the node's files are damaged
	closed       bool
}

// Current returns the node's latest process; nil before the first. If the process has exited, its exit has been judged.
func (c *Control) Current() *Process {
	p := c.node.current()
	p.awaitVerdict()
	return p
}

// Running returns the node's process. If that has exited, it returns a *LostError for op.
func (c *Control) Running(op string) (*Process, error) {
	p := c.Current()
	if !p.Running() {
		return nil, c.node.lost(p, op, nil)
	}
	return p, nil
}

// Explain returns a *LostError if the operation op has failed with err because the process is
// exiting, and otherwise err.
func (c *Control) Explain(ctx context.Context, op string, err error) error {
	c.node.settle(ctx)
	if p := c.Current(); !p.Running() {
		return c.node.lost(p, op, err)
	}
	return err
}

// ErrClosed means that a node will never run again.
var ErrClosed = errors.New("the cluster is gone")

// Closed reports whether Close has been called.
func (c *Control) Closed() bool { return c.closed }

// Start starts a process, and returns when it is ready. The node must be down. If a disk trigger interrupts the start, the
// error is a *LostError, and the process becomes the current one. Any other failure to become ready is returned, and reported
// to Listener.Started.
func (c *Control) Start(ctx context.Context) error { return c.Launch(ctx, false) }

// Launch is like Start. With noWait, it returns as soon as the process exists.
func (c *Control) Launch(ctx context.Context, noWait bool) error {
	n := c.node
	op := "start " + n.Name
	if c.closed {
		err := clustererr.Gone(op, n.Cluster, ErrClosed)
		err.Node = n.Name
		return err
	}
	switch p := c.Current(); {
	case p.Running():
		return fmt.Errorf("its last process (pid %d) is still running", p.Node.PID())
	case p != nil && p.exit.Request == KillRequest:
		p.swept.Store(true)
	}
	if n.Disk != nil {
		if err := os.MkdirAll(n.Dir, 0o700); err != nil {
			return clustererr.Prepare("create the directory of "+n.Name, n.Dir, err)
		}
		n.Disk.Await() // what the last process has written to mapped memory must arrive first
	}
	n.disk.reset()
	started, err := n.Runner.Start(ctx, Launch{Incarnation: c.incarnations, Log: n.logFile(), NoWait: noWait, Spawned: func(p engine.Node) {
		n.newest.Store(&p)
		n.Listener.Spawned(p)
	}})
	if err == nil {
		n.Listener.Started(started, nil)
		c.adopt(started.Node)
		return n.Runner.Attach(ctx, n.current())
	}
	if trigger := n.disk.trigger(started.Node); trigger != "" {
		n.Listener.Started(started, &LostError{Node: n.Name, Op: op, Reason: trigger})
		c.adopt(started.Node)
		return n.lost(c.Current(), op, nil)
	}
	if e, ok := errors.AsType[*engine.Error](err); ok {
		e.Node = cmp.Or(e.Node, n.Name)
		if e.Exit != nil && started.Node != nil && !engine.Alive(started.Node) {
			started.Exit = n.judge(&Process{Node: started.Node, damaged: c.damaged})
			started.Exit.Log = e.Log // the runner may have removed the file
		}
	}
	n.Listener.Started(started, err)
	return err
}

// adopt makes a process the current one. The node must be down.
func (c *Control) adopt(process engine.Node) {
	n := c.node
	p := &Process{Node: process, Incarnation: c.incarnations, damaged: c.damaged, exited: make(chan struct{})}
	e := &entry{process: p}
	n.newest.Store(&process)
	n.last.Load().next.Store(e)
	n.last.Store(e)
	c.incarnations++
	standby.When(func() { n.publish(p) }, process.Done())
}

// end calls act to terminate the current process, if it is running. why completes the message "the process was ...".
func (c *Control) end(kind Request, why string, act func(*Process) (Shutdown, error)) (err error) {
	p := c.node.current()
	if p == nil || c.closed {
		return nil
	}
	r := &request{kind: kind, why: why, done: make(chan struct{})}
	if kind == StopRequest {
		r.mark = engine.LogSize(p.Node.LogFile())
	}
	if p.announce(r) {
		r.shutdown, err = act(p)
		close(r.done)
	}
	p.awaitVerdict()
	return err
}

// Kill kills all of the node's processes. why is the reason of the exit: "killed by the test".
func (c *Control) Kill(why string) error {
	return c.end(KillRequest, why, func(p *Process) (Shutdown, error) { return Shutdown{}, c.node.Runner.Kill(p) })
}

// Stop shuts the node down gracefully. It fails if ctx ends first, and the process had to be killed.
func (c *Control) Stop(ctx context.Context, why string) error {
	return c.end(StopRequest, why, func(p *Process) (Shutdown, error) { return c.node.Runner.Stop(ctx, p, false) })
}

// Discard is Stop for a node whose data is about to be removed.
func (c *Control) Discard(ctx context.Context, why string) error {
	return c.end(StopRequest, why, func(p *Process) (Shutdown, error) { return c.node.Runner.Stop(ctx, p, true) })
}

// Close makes Start fail from now on. It leaves a running process alone.
func (c *Control) Close() { c.closed = true }

// Pause suspends all of the node's processes.
func (c *Control) Pause() error {
	return c.signal("pause ", func(p *Process) error {
		if c.node.Runner.Traits().Debugged {
			return errors.New("the node is being debugged: pause it with the debugger")
		}
		err := p.Node.Pause()
		if err == nil {
			p.paused.Store(true)
		}
		return err
	})
}

// Resume continues all of the node's processes.
func (c *Control) Resume() error { return c.signal("resume ", (*Process).Resume) }

// Signal sends a signal by its name to the node's first process.
func (c *Control) Signal(name string) error {
	return c.signal("send "+name+" to ", func(p *Process) error {
		p.mu.Lock()
		p.sent = name
		p.mu.Unlock()
		return p.Node.Interrupt(name)
	})
}

func (c *Control) signal(verb string, send func(*Process) error) error {
	op := verb + c.node.Name
	p, err := c.Running(op)
	if err != nil {
		return err
	}
	p.signaled.Store(true)
	if err = send(p); errors.Is(err, os.ErrProcessDone) {
		<-p.Exited()
		return c.node.lost(p, op, nil)
	}
	return err
}

// PowerOff kills the node, and undoes the writes that it had not synced. The node must have a disk. Where several outcomes are
// possible, the seed selects one.
func (c *Control) PowerOff(why string, seed uint64) (volume.Lost, error) {
	if err := c.Kill(why); err != nil {
		return volume.Lost{}, err
	}
	if p := c.Current(); p != nil {
		p.swept.Store(true)
	}
	lost, err := c.node.Disk.PowerOff(seed)
	if err != nil {
		err = fmt.Errorf("undo what %s had not synced: %w", c.node.Name, err)
	}
	return lost, err
}

// Quiesce returns when nothing writes to the node's directory any more. It fails unless the node is down.
func (c *Control) Quiesce() error {
	if p := c.Current(); p.Running() {
		state := "running"
		if p.Paused() {
			state = "paused"
		}
		return fmt.Errorf("the node is %s, and only a node that is down can be damaged: call Kill, Stop or PowerOff first", state)
	}
	if c.node.Disk != nil {
		c.node.Disk.Await() // it fails only if there is no server, in which case no write is in flight
	}
	return nil
}

// SetDamaged says whether later processes start on damaged files, which excuses their exits.
func (c *Control) SetDamaged(damaged bool) { c.damaged = damaged }
