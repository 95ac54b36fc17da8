package session

import (
	"context"
	"slices"
	"time"

	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/simulated"
	"github.com/distkit/dist/internal/sys/sleep"
	"github.com/distkit/dist/runtime/manager"
)

// This file finds out whether the faults of a scripted test have hit anything, and if not, whether they could have.

// HitEvidence returns what the faults of a lease had to exercise. Call it when the test has ended, before Release: it may
// watch the nodes for a moment.
func HitEvidence(ctx context.Context, h *tenant.Tenant) evidence.List {
	if h.Scope.MayMiss { // a search accounts for the faults of all its trials
		return nil
	}
	faults := inVain(h.Faults().Applied())
	if len(faults) == 0 || slices.ContainsFunc(faults, h.WasWithstood) { // as by a cache that needs no origin
		return nil
	}
	why := fault.Idle(faults)
	byChance := evidence.Idle.Unmet("", evidence.Chance, why)
	if account.Accepts(h.Test(), byChance) || mayHitByChance(ctx, h, faults) {
		return evidence.List{byChance}
	}
	return evidence.List{evidence.Idle.Unmet("", evidence.Always, why+", and the nodes sent nothing meanwhile")}
}

// inVain returns the faults of which one had to hit something, if none has.
func inVain(applied []fault.Applied) []fault.Applied {
	faults := slices.DeleteFunc(applied, func(a fault.Applied) bool { return a.Op.IsRepair() })
	if slices.ContainsFunc(faults, needsWork) { // a fault that hits even an idle system, such as a restart, does not vouch for them
		faults = slices.DeleteFunc(faults, func(a fault.Applied) bool { return !needsWork(a) })
	}
	if slices.ContainsFunc(faults, func(a fault.Applied) bool { return !a.IsIdle() }) {
		return nil
	}
	return faults
}

// needsWork reports whether a fault hits only if the system works while it is active.
func needsWork(a fault.Applied) bool {
	switch k := fault.Lookup(a.Op.Kind); {
	case k.Name == fault.Failpoint:
		return true
	case k.Name == fault.DiskReorder: // a careful store leaves nothing to reorder
		return false
	case k.LifeCycle.Armed: // it fails the test if it never fires, unless the test has disarmed it
		return false
	default:
		return k.Layer == fault.Network || k.Layer == fault.Disk
	}
}

// How long, and how often, to look for messages that nodes send by themselves, such as heartbeats.
const (
	backgroundTime = 1500 * time.Millisecond
	backgroundPoll = 20 * time.Millisecond
)

// mayHitByChance reports whether faults that have hit nothing may hit in another run. That is ruled out only for faults of a network
// that was silent as long as they lasted, and stays so: clients may choose their nodes at random, and a heartbeat may come late.
func mayHitByChance(ctx context.Context, h *tenant.Tenant, faults []fault.Applied) bool {
	proxy, err := h.Faults().Proxy()
	operations, _ := h.Scope.Tally.Progress()
	isOfNetwork := func(a fault.Applied) bool { return fault.Lookup(a.Op.Kind).Layer == fault.Network }
	switch {
	case err != nil, simulated.On: // other seeds will tell
		return true
	case operations > 0: // of a workload, whose clients have stopped by now
		return true
	case slices.ContainsFunc(faults, func(a fault.Applied) bool { return !isOfNetwork(a) }):
		return true
	case slices.ContainsFunc(h.Nodes, func(n *manager.Node) bool { return !n.Running() }):
		return true
	}
	withClient := slices.ContainsFunc(faults, func(a fault.Applied) bool { return slices.Contains(a.Op.Named(), fault.ClientName) })
	meter := proxy.Meter()
	meter.Listen()
	heard := false
	starved := h.Scope.Starves(backgroundTime, func() bool {
		for began := time.Now(); !heard && time.Since(began) < backgroundTime && sleep.For(ctx, backgroundPoll) == nil; {
			heard = meter.HasHeard(withClient)
		}
		return !heard
	})
	return heard || starved || ctx.Err() != nil
}
