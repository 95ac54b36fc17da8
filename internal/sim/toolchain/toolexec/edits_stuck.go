//go:build linux

package main

// stuckEdits record what it takes to find the goroutines that are stuck for good: see sim_stuck.go.
var stuckEdits = []edit{
	// Go notes the start of a wait only when the collector runs, and in real time.
	before("\tgcAssistBytes int64", "simBlockedAt int64"),
	onEntry("park_m(gp *g)", "gp.simBlockedAt = sim.now"),
	// A finalizer may be what stops a goroutine. These follow memoryEdits, so that their statements come first.
	onEntry("SetFinalizer(obj any, finalizer any)", "simKeepForFinalizer(obj, finalizer)"),
	onEntry("AddCleanup[T, S any](ptr *T, cleanup func(S), arg S) Cleanup", "simKeepForCleanup(cleanup, arg)"),
}
