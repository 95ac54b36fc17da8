package session

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/runtime/manager"
)

// ReadinessEvidence waits for the nodes that the test has started without waiting, and returns a gap if they do not become ready although
// nothing stops them.
func ReadinessEvidence(ctx context.Context, h *tenant.Tenant) evidence.List {
	places := startedWithoutWait(h)
	mayBeMissed := func(n *manager.Node) bool { return !n.Running() || n.State().Paused }
	limit := h.Request.StartTimeout()
	hinders := func(a fault.Applied) bool { return mayHinderStart(a, limit) }
	if places == nil || h.Scope.MayMiss || slices.ContainsFunc(h.Faults().Applied(), hinders) || slices.ContainsFunc(h.Nodes, mayBeMissed) {
		return nil
	}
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
	cause := evidence.Always
	if isStarved || ctx.Err() != nil {
		cause = evidence.Chance
	}
	_, reasons, _ := strings.Cut(err.Error(), "\n")
	return evidence.List{evidence.Unready.Unmet("", cause, fmt.Sprintf("a node that was started with NoWait is not ready %v after the test: %s", limit, excerpt.FirstLine(reasons)))}
}

// mayHinderStart reports whether a fault is active, and may keep a node from becoming ready within a limit.
func mayHinderStart(a fault.Applied, limit time.Duration) bool {
	const messages = 1000 // that a start may have to exchange, one after the other
	switch op := a.Op; {
	case !op.Lasts() || !a.Over.IsZero(), slices.Contains(op.Named(), fault.ClientName):
		return false
	case op.Kind == fault.Delay:
		return op.Args.Delay+op.Args.Jitter > limit/messages
	}
	return true
}

// startedWithoutWait returns the places of the nodes whose latest start had NoWait.
func startedWithoutWait(h *tenant.Tenant) (places []int) {
	noWait := make(map[string]bool)
	for _, a := range h.Faults().Applied() {
		if fault.Lookup(a.Op.Kind).LifeCycle.Fate == fault.Restarted {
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
