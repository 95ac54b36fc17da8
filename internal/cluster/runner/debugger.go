package runner

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/supervisor"
)

const (
	debugPoll    = 10 * time.Millisecond
	debugStop    = 2 * time.Second // how long a debugger may take to stop the process, which it may also continue at once
	debuggerTail = 40              // lines of Delve's output
)

// debugger is the feature that attaches Delve to the processes of a node. Delve cannot start them: it would not pass
// on the descriptors that a node inherits, and a node checks which process its parent is.
type debugger struct {
	passive
	node  *Node
	delve atomic.Pointer[engine.Node]
}

// isWanted reports whether the user has named the node, and it can wait for a debugger.
func (d *debugger) isWanted() bool {
	return d.node.Group.Program == nil && slices.Contains(d.node.Request.Binary.Debug.Nodes, d.node.Name)
}

func (d *debugger) tell(text string) { d.node.Request.Binary.Debug.Tell(text) }

// attach makes a restarted node wait. The first process waits when the test has its cluster, so that all nodes wait at once.
func (d *debugger) attach(ctx context.Context, p *supervisor.Process) error {
	if p.Incarnation == 0 || !d.isWanted() {
		return nil
	}
	return d.await(ctx, p.Node)
}

func (d *debugger) do(ctx context.Context, s *supervisor.Supervisor, op lease.Op, _ *lease.Reply) (bool, error) {
	if op.Kind != lease.AwaitDebugger {
		return false, nil
	}
	if p := d.node.Group.Program; p != nil {
		return true, fmt.Errorf("the node runs program %s, and only the test binary waits for a debugger", p.Name)
	}
	return true, s.Do(func(c *supervisor.Control) error {
		if c.Current() == nil {
			return supervisor.ErrNotStarted
		}
		return d.await(ctx, c.Current().Node)
	})
}

func (d *debugger) stopping() (done func()) { return d.close }

// await attaches Delve to a process, or waits until the user attaches a debugger. It returns when the process has continued.
func (d *debugger) await(ctx context.Context, p engine.Node) error {
	who := fmt.Sprintf("%s of %s (pid %d)", d.node.Name, d.node.Request.Test, p.PID())
	var err error
	if dlv, missing := exec.LookPath("dlv"); missing == nil {
		err = d.startDelve(ctx, dlv, who, p)
	} else {
		err = d.awaitAny(ctx, who, p)
	}
	if err != nil {
		return err
	}
	if _, err := p.Conn().Call(ctx, nodeproto.MethodPing, nil); err != nil {
		return fmt.Errorf("the node did not continue under the debugger: %w", err)
	}
	d.tell(who + " goes on")
	return nil
}

func (d *debugger) awaitAny(ctx context.Context, who string, p engine.Node) error {
	if tracer, _ := traced(p.PID()); tracer < 0 {
		return fmt.Errorf("dlv is not in PATH, so it cannot be attached to process %d, and this system does not tell whether another debugger is attached: go install github.com/go-delve/delve/cmd/dlv@latest", p.PID())
	}
	d.tell(fmt.Sprintf("%s waits for a debugger, before the test has called it. Attach one, set breakpoints, and continue:\n\n    dlv attach %d\n\n%s", who, p.PID(), debugHint))
	var attached time.Time
	for {
		if tracer, stopped := traced(p.PID()); tracer > 0 {
			if attached.IsZero() {
				attached = time.Now()
			}
			if stopped || time.Since(attached) > debugStop {
				return nil
			}
		}
		select {
		case <-time.After(debugPoll):
		case <-p.Done():
			return fmt.Errorf("it has ended while it waited for a debugger (%v)", new(p.Exit()))
		case <-ctx.Done():
			return fmt.Errorf("no debugger was attached: %w", ctx.Err())
		}
	}
}

// startDelve starts Delve, and returns when Delve has stopped the process.
func (d *debugger) startDelve(ctx context.Context, dlv, who string, p engine.Node) error {
	delve, err := d.node.Host.Engine.Run(ctx, engine.Command{
		Path: dlv, Args: []string{"attach", fmt.Sprint(p.PID()), "--headless", "--accept-multiclient", "--api-version=2", "--listen=127.0.0.1:0"},
		Env: os.Environ(),
	})
	if err != nil {
		return err
	}
	d.delve.Store(&delve)
	for {
		for _, line := range engine.Tail(delve.LogFile(), debuggerTail) {
			// API server listening at: 127.0.0.1:43817
			if _, addr, ok := strings.Cut(line, "listening at: "); ok {
				addr = strings.TrimSpace(addr)
				if err := awaitDelve(ctx, addr); err != nil {
					return err
				}
				d.tell(fmt.Sprintf("%s is stopped under Delve, before the test has called it. Connect, set breakpoints, and continue:\n\n    dlv connect %s\n\n%s", who, addr, debugHint))
				return nil
			}
		}
		select {
		case <-time.After(debugPoll):
		case <-delve.Done():
			return fmt.Errorf("dlv attach %d has ended without listening:\n    %s\n%s", p.PID(), strings.Join(engine.Tail(delve.LogFile(), debuggerTail), "\n    "), debugRemedy)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// close kills Delve, which releases the process if it is still running.
func (d *debugger) close() {
	if delve := d.delve.Swap(nil); delve != nil {
		(*delve).Kill()
	}
}

const (
	debugRemedy = "if the system forbids attaching (kernel.yama.ptrace_scope is 2 or 3, or a container lacks SYS_PTRACE), allow it first"
	debugHint   = "if lines and variables are missing: go test leaves them out of a binary that it does not keep, so run it with -o FILE and -gcflags='all=-N -l', or use go tool distkit test -debug, which does both"
)

// awaitDelve returns when Delve answers: it listens before it has attached, and
// until then the process runs.
func awaitDelve(ctx context.Context, addr string) error {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	if _, err := io.WriteString(c, `{"method":"RPCServer.GetVersion","params":[{}],"id":1}`); err != nil {
		return err
	}
	_, err = c.Read(make([]byte, 1))
	return err
}
