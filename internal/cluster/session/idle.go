package session

import (
	"context"
	"reflect"
	"slices"
	"time"

	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/internal/sys/sleep"
	"github.com/distkit/dist/runtime/manager"
)

// This file finds out whether the faults of an ordinary test have hit anything, and if not, whether they could have.

// OwedHits returns what the faults of a lease had to exercise. Call it when the test has ended, before Release: it may inject
// harmless faults of its own.
func OwedHits(ctx context.Context, h *tenant.Tenant) owed.List {
	if h.Scope.MayMiss { // a search accounts for the faults of all its trials
		return nil
	}
	faults := inVain(h.Faults().Applied())
	if len(faults) == 0 {
		return nil
	}
	why := fault.Idle(faults)
	if mayHitByChance(ctx, h, faults) {
		return owed.List{owed.Idle.Unmet("", owed.Chance, why)}
	}
	return owed.List{owed.Idle.Unmet("", owed.Always, why+", and nothing happens there by itself")}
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
	if a.Op.Kind == fault.DiskReorder { // a careful store leaves nothing to reorder
		return false
	}
	layer := fault.Lookup(a.Op.Kind).Layer
	return layer == fault.Network || layer == fault.Disk || a.Op.Kind == fault.Failpoint
}

// How long, and how often, to look for work that nodes do by themselves, such as heartbeats.
const (
	backgroundTime = 1500 * time.Millisecond
	backgroundPoll = 20 * time.Millisecond
)

// mayHitByChance reports whether faults that have hit nothing may hit in another run. It slows their links and disks down a little, and
// sees whether that meets any work.
func mayHitByChance(ctx context.Context, h *tenant.Tenant, faults []fault.Applied) bool {
	if operations, _ := h.Scope.Tally.Progress(); operations > 0 { // of a workload, whose clients have stopped by now
		return true
	}
	probes, ok := probesFor(faults)
	if !ok || slices.ContainsFunc(h.Nodes, func(n *manager.Node) bool { return !n.Running() }) {
		return true
	}
	h.Probed = true
	in := h.Faults()
	before := totalHits(in.Applied())
	for _, probe := range probes {
		if _, err := in.Apply(ctx, probe); err != nil {
			return true
		}
	}
	watch := h.Scope.Measure(backgroundTime)
	defer watch.Stop()
	for began := time.Now(); time.Since(began) < backgroundTime; sleep.For(ctx, backgroundPoll) {
		if ctx.Err() != nil || totalHits(in.Applied()) != before {
			return true
		}
	}
	return watch.Judge(backgroundTime) == load.Starved
}

// probesFor returns harmless ops that hit whatever some faults could have hit. ok is false if a fault has no such op.
func probesFor(faults []fault.Applied) (probes []fault.Op, ok bool) {
	slightly := fault.Args{Delay: time.Millisecond}
	for _, a := range faults {
		probe := fault.Op{Nodes: a.Op.Nodes, Args: slightly, Overlay: true}
		switch layer := fault.Lookup(a.Op.Kind).Layer; {
		case layer == fault.Disk:
			probe.Kind = fault.DiskSlow
		case layer != fault.Network:
			return nil, false
		case a.Op.Sides != nil:
			probe.Kind, probe.Nodes, probe.Peers = fault.Delay, a.Op.Named(), a.Op.Named()
		default:
			probe.Kind, probe.Peers, probe.Both = fault.Delay, a.Op.Peers, true
		}
		if !slices.ContainsFunc(probes, func(other fault.Op) bool { return reflect.DeepEqual(other, probe) }) {
			probes = append(probes, probe)
		}
	}
	return probes, true
}

func totalHits(applied []fault.Applied) (hits int64) {
	for _, a := range applied {
		hits += a.Hits
	}
	return hits
}
