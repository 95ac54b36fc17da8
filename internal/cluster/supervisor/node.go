package supervisor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A node is the state that is shared by commands, readers, and the goroutines that judge exits.
type node struct {
	Config
	disk    *diskWatch
	newest  atomic.Pointer[engine.Node] // see Supervisor.Spawned
	last    atomic.Pointer[entry]
	unswept atomic.Pointer[entry] // Unswept has seen the entries before it
}

func (n *node) current() *Process { return n.last.Load().process }

func (n *node) spawned() engine.Node {
	if p := n.newest.Load(); p != nil {
		return *p
	}
	return nil
}

func (n *node) pid() int {
	if p := n.spawned(); p != nil && engine.Alive(p) {
		return p.PID()
	}
	return 0
}

func (n *node) logFile() string {
	if p := n.spawned(); p != nil {
		return p.LogFile()
	}
	return n.Log
}

// publish judges a process that has exited, and publishes its exit.
func (n *node) publish(p *Process) {
	p.exit = n.judge(p)
	if p.exit.Trigger != "" {
		p.swept.Store(true)
	}
	n.Listener.Exited(p.exit)
	close(p.exited)
}

// judge collects the evidence on a process that has exited, and classifies it. No other process of the node starts meanwhile,
// so the log, the disk and the runner still describe this process.
func (n *node) judge(p *Process) *Exit {
	p.mu.Lock()
	r, sent := p.request, p.sent
	p.mu.Unlock()
	traits := n.Runner.Traits()
	e := &Exit{Node: n.Name, PID: p.Node.PID(), At: time.Now(), LogFile: p.Node.LogFile(), History: traits.History}
	e.Status, e.Program = p.Node.Exit(), traits.Program
	if sent != "" {
		e.History = append(slices.Clip(e.History), "the test had sent it "+sent+": if it should exit on that signal, call Node.Wait")
	}
	if r != nil {
		<-r.done
		e.Request, e.Why, e.Shutdown = r.kind, r.why, r.shutdown
	}
	if e.Request == KillRequest && traits.KillStatus != 0 && e.Status.Code == traits.KillStatus {
		e.Status = diagnostics.Exit{Code: -1, Signal: syscall.SIGKILL.String()}
	}
	e.Failpoints = traits.MayPanic
	e.Trigger = n.disk.trigger(p.Node)
	if p.damaged {
		e.DiskFault = "its files had been damaged"
	} else if n.disk.hasFailed() {
		e.DiskFault = "its disk had failed"
	}
	if e.Request == StopRequest && e.Status.Code != 0 {
		e.StopLog = engine.TailFrom(e.LogFile, r.mark, engine.LogLines)
	}
	e.FailpointPanic = e.Program != "" && program.EndedByFailpoint(p.Node)
	if e.Status.Code == 2 { // this reads the whole log
		e.LastPanic = engine.LastPanic(p.Node)
	}

	if e.Verdict, e.Reason = Classify(e.Evidence); e.Verdict != Requested {
		e.Log = engine.LogTail(p.Node)
	}
	return e
}

// ErrNotStarted is the error of an operation on a late node that has had no process yet.
var ErrNotStarted = errors.New("the node has not been started: call Node.Start")

// lost returns the error of an operation on a process that has been judged. cause is how the
// operation failed, and may be nil.
func (n *node) lost(p *Process, op string, cause error) error {
	if p == nil {
		return fmt.Errorf("%s: %w", op, ErrNotStarted)
	}
	e := p.Exit()
	f := diagnostics.Failure{
		Phase: diagnostics.PhaseCall, Op: op, Node: n.Name, Name: e.Program, Err: cause, Exit: new(e.Status),
		PID: e.PID, Log: e.Log, Path: e.LogFile, Details: e.History,
	}
	if f.Log == nil {
		f.Log = engine.LogTail(p.Node)
	}
	engine.BlameChannel(p.Node, &f)
	lost := LostBy(f, nil)
	if lost.Reason, lost.At = e.Reason, e.At; e.Reason == "" {
		lost.Diagnosis = n.diagnose(f)
	}
	return lost
}

func (n *node) settle(ctx context.Context) {
	p := n.current()
	if !p.stillRunning() || p.Paused() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, exitTimeout)
	defer cancel()
	if n.Runner.Exiting(ctx, p) {
		select {
		case <-p.Node.Done():
			p.awaitVerdict()
		case <-ctx.Done():
		}
	}
}

func (n *node) diagnose(f diagnostics.Failure) *diagnostics.Diagnosis {
	f.Node = n.Name
	if n.Remote {
		return diagnostics.Diagnose(f)
	}
	return clustererr.Diagnose(f)
}
