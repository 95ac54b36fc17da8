package history

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/cluster/session/eventually"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/text/plural"
)

// Agree checks convergence: it fails the test unless all nodes reach the same state. look returns a
// node's position, such as its last applied index, and its state or a hash of it. Nodes at the same
// position must have the same state. Agree waits up to limit for lagging nodes, so stop all writes
// first. An overloaded machine gets four times as long, and then the test is skipped. Agree may be called in a cleanup.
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
	var disagreed error
	guard(t, "Agree", "look", func() {
		t.Helper()
		if err := clients.Converge(t, func(err error) { panicked.CompareAndSwap(nil, &err) }, limit, nodes, look); err != nil {
			disagreed = fmt.Errorf("history: %w", err)
		}
	})
	if err := panicked.Load(); err != nil {
		failf(t, finding.Classify(finding.Violation, *err), "history: a node panicked: %v", *err)
	}
	if disagreed != nil { // last, since overload does not excuse a panic
		eventually.Error(t, disagreed)
	}
}
