package history

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/text/plural"
)

// Agree checks convergence: it fails the test unless all nodes reach the same state. look returns a
// node's position, such as its last applied index, and its state or a hash of it. Nodes at the same
// position must have the same state. Agree waits up to limit for lagging nodes, or four times as
// long on an overloaded machine, so stop all writes first. It may be called in a cleanup.
//
// With fewer than two nodes, or if look returns only zero values, there is nothing to check and the
// test fails. If nodes have no position, use struct{} for At; a zero state is then accepted.
func Agree[At, State comparable](t testing.TB, limit time.Duration, nodes []*dist.Node, look func(context.Context, *dist.Node) (At, State, error)) {
	t.Helper()
	if !slices.ContainsFunc(nodes, func(n *dist.Node) bool { return n != nodes[0] }) {
		failf(t, mistake, "history: Agree: not checked: nothing to compare with %s: pass at least two different nodes", plural.Of(min(len(nodes), 1), "node"))
		return
	}
	var panicked atomic.Pointer[error] // the first panic
	guard(t, "Agree", "look", func() {
		t.Helper()
		if err := clients.Converge(t, func(err error) { panicked.CompareAndSwap(nil, &err) }, limit, nodes, look); err != nil {
			capture.Errorf(t, "history: %v", err)
		}
	})
	if err := panicked.Load(); err != nil {
		failf(t, finding.Classify(finding.Violation, *err), "history: a node panicked: %v", *err)
	}
}
