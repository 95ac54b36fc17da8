package session

import (
	"slices"

	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/runtime/manager"
)

// StartEvidence returns a gap if the test has served a function, and has ended without starting any of its late nodes.
func StartEvidence(h *tenant.Tenant) evidence.List {
	if h.Scope.MayMiss { // an action may start them in another trial
		return nil
	}
	hasStarted := func(n *manager.Node) bool { return n.State().HasStarted() }
	if !slices.ContainsFunc(h.Nodes, (*manager.Node).Serves) || slices.ContainsFunc(h.Nodes, hasStarted) {
		return nil
	}
	return evidence.List{evidence.Unstarted.Unmet("", evidence.Always, "no node was started, so the served function never ran")}
}
