package session

import (
	"slices"

	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/runtime/manager"
)

// OwedStart returns a gap if the test has served a function, and has ended without starting any of its late nodes.
func OwedStart(h *tenant.Tenant) owed.List {
	if h.Scope.MayMiss { // an action may start them in another trial
		return nil
	}
	hasStarted := func(n *manager.Node) bool { return n.State().HasStarted() }
	if !slices.ContainsFunc(h.Nodes, (*manager.Node).Serves) || slices.ContainsFunc(h.Nodes, hasStarted) {
		return nil
	}
	return owed.List{owed.Unstarted.Unmet("", owed.Always, "no node was started, so the served function never ran")}
}
