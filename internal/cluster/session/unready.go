package session

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/runtime/manager"
)

// OwedReadiness waits for the nodes that the test has started without waiting, and returns a gap if they do not become ready although
// nothing stops them.
func OwedReadiness(ctx context.Context, h *tenant.Tenant) owed.List {
	places := startedWithoutWait(h)
	mayBeMissed := func(n *manager.Node) bool { return !n.Running() || n.State().Paused }
	if places == nil || h.Scope.MayMiss || len(fault.Active(h.Faults())) > 0 || slices.ContainsFunc(h.Nodes, mayBeMissed) {
		return nil
	}
	limit := h.Request.StartTimeout()
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var err error
	isStarved := h.Scope.Starves(limit, func() bool {
		err = h.WaitHealthy(limited, places)
		return err != nil
	})
	if err == nil || limited.Err() == nil { // an exit is judged by itself
		return nil
	}
	cause := owed.Always
	if isStarved || ctx.Err() != nil {
		cause = owed.Chance
	}
	_, reasons, _ := strings.Cut(err.Error(), "\n")
	return owed.List{owed.Unready.Unmet("", cause, fmt.Sprintf("a node that was started with NoWait is not ready %v after the test: %s", limit, excerpt.FirstLine(reasons)))}
}

// startedWithoutWait returns the places of the nodes whose latest start had NoWait.
func startedWithoutWait(h *tenant.Tenant) (places []int) {
	noWait := make(map[string]bool)
	for _, a := range h.Faults().Applied() {
		if fault.Lookup(a.Op.Kind).Life.Fate == fault.Restarted {
			noWait[a.Op.Nodes[0]] = a.Op.Args.Start != nil && a.Op.Args.Start.NoWait
		}
	}
	for i, n := range h.Nodes {
		if noWait[n.Name()] {
			places = append(places, i)
		}
	}
	return places
}
