//go:build unix

package pool

import (
	"context"
	"errors"
	"os"
	"slices"
	"sync"
	"syscall"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/runtime/diagnostics"
)

// Arguments that change what a fake process does.
const (
	argSlow  = "slow"  // its start waits for fakeEngine.proceed
	argAbort = "abort" // it aborts when it is asked to stop
)

// A fakeEngine runs programs without processes. Each prints "up", and runs until it gets a signal.
type fakeEngine struct {
	root    string
	proceed chan struct{}

	mu      sync.Mutex
	running []*fakeNode
	peak    int // the most that have run at once
}

func (e *fakeEngine) Run(ctx context.Context, c engine.Command) (engine.Node, error) {
	if slices.Contains(c.Args, argSlow) {
		select {
		case <-e.proceed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	n := &fakeNode{engine: e, command: c, from: engine.LogSize(c.Log), done: make(chan struct{})}
	log, err := os.OpenFile(c.Log, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	if _, err := log.WriteString("up\n"); err != nil {
		return nil, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.running = append(e.running, n)
	e.peak = max(e.peak, len(e.running))
	return n, nil
}

// process returns the running process that writes to a log, or nil.
func (e *fakeEngine) process(log string) *fakeNode {
	e.mu.Lock()
	defer e.mu.Unlock()
	if i := slices.IndexFunc(e.running, func(n *fakeNode) bool { return n.LogFile() == log }); i >= 0 {
		return e.running[i]
	}
	return nil
}

func (e *fakeEngine) count() (running, peak int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.running), e.peak
}

func (*fakeEngine) Start(context.Context, engine.Spec) (engine.Node, error) {
	return nil, errors.ErrUnsupported
}
func (*fakeEngine) Prepare(context.Context, engine.Directory) error { return nil }
func (*fakeEngine) Discard(dir string)                              { os.RemoveAll(dir) }
func (*fakeEngine) Guard()                                          {}
func (e *fakeEngine) Root() (string, error)                         { return e.root, nil }
func (*fakeEngine) Sweep([]engine.Node) []string                    { return nil }
func (*fakeEngine) Close() error                                    { return nil }

type fakeNode struct {
	engine  *fakeEngine
	command engine.Command
	from    int64
	done    chan struct{}
	exit    diagnostics.Exit // valid after done
}

func (n *fakeNode) end(exit diagnostics.Exit) error {
	e := n.engine
	e.mu.Lock()
	defer e.mu.Unlock()
	i := slices.Index(e.running, n)
	if i < 0 {
		return os.ErrProcessDone
	}
	e.running, n.exit = slices.Delete(e.running, i, i+1), exit
	close(n.done)
	return nil
}

func (n *fakeNode) Kill() error {
	n.end(diagnostics.Exit{Code: -1, Signal: syscall.SIGKILL.String()})
	return nil
}

func (n *fakeNode) Interrupt(string) error {
	if slices.Contains(n.command.Args, argAbort) {
		return n.end(diagnostics.Exit{Code: -1, Signal: syscall.SIGABRT.String()})
	}
	return n.end(diagnostics.Exit{})
}

func (n *fakeNode) Resume() error {
	if !engine.Alive(n) {
		return os.ErrProcessDone
	}
	return nil
}

func (*fakeNode) Pause() error             { return errors.ErrUnsupported }
func (*fakeNode) PID() int                 { return 0 } // so that no real process is looked at
func (*fakeNode) Conn() *wire.Conn         { return nil }
func (n *fakeNode) LogFile() string        { return n.command.Log }
func (n *fakeNode) LogFrom() int64         { return n.from }
func (n *fakeNode) Done() <-chan struct{}  { return n.done }
func (n *fakeNode) Exit() diagnostics.Exit { return n.exit }
