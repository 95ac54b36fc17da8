package runner

import (
	"context"
	"errors"
	"os"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/runtime/diagnostics"
)

// This file passes a process of the test binary from one test to the next.

// Reset ends the lease on the node's process, and reports whether that is provably clean. If it is not, EndLease reports why.
func (r *Binary) Reset(ctx context.Context, s *supervisor.Supervisor) bool {
	p := s.Current()
	if !p.Running() || p.Signaled() || p.Incarnation > 0 {
		return false
	}
	end, err := r.runCleanups(ctx, p, nodeproto.MethodReset, nil)
	if err != nil {
		return false
	}
	if end.Clean() { // but a call may still be on its way to the node
		for _, c := range r.channel.Pending() {
			end.Goroutines = append(end.Goroutines, c.Op+": the test did not wait for this call")
		}
	}
	leaked := func(code diagnostics.Code, what []string) {
		if len(what) > 0 {
			r.report(diagnostics.Failure{
				Code: code, Op: "use " + r.node.Name + " again after " + r.identity().Test, Details: what, PID: p.Node.PID(), Log: []string{},
			}, lease.Problem{})
		}
	}
	leaked(diagnostics.LeftGoroutine, end.Goroutines)
	leaked(diagnostics.LeftListener, end.Listeners)
	leaked(diagnostics.LeftConnection, end.Connections)
	leaked(diagnostics.LeftChild, end.Children)
	// After a race it would exit with the detector's status, and blame a later test.
	hasRaced := r.node.Request.Flags.Has("-race") && engine.RaceReport(p.Node.LogFile(), 0) != nil
	return end.Clean() && end.Errors == nil && !hasRaced && r.Taint() == ""
}

// Clear removes the files and the log that the last test has left to a clean process.
func (r *Binary) Clear(s *supervisor.Supervisor) error {
	const remembered = 3
	r.mu.Lock()
	r.served = append(r.served, r.identity().Test)
	r.served = r.served[max(0, len(r.served)-remembered):]
	r.mu.Unlock()
	return errors.Join(nodefiles.RemoveAll(r.node.Dir), os.Truncate(s.LogFile(), 0))
}

// Reassign gives a clean process to the cluster's next test.
func (r *Binary) Reassign(ctx context.Context, s *supervisor.Supervisor) error {
	p := s.Current()
	if !engine.IsFit(p.Node) {
		return errors.New("the process has exited since its last test")
	}
	return r.assign(ctx, p.Node, p.Incarnation)
}
