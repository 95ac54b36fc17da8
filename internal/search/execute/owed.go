package execute

import (
	"slices"

	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/fault"
)

// This file says which of the test's kinds of fault and options apply to the system, so that a search owes them.

// usage is what the targets have been seen to use during the steps.
type usage struct{ links, disks bool }

// oweKinds lists the kinds of fault that would have something to hit. The search marks those that it injects as met.
func (x *Executor) oweKinds(used usage) {
	for _, k := range fault.Kinds {
		switch {
		case x.able[k.Name] == nil, k.Name == fault.Action:
		case k.Layer == fault.Network && !used.links:
		case k.Needs&fault.NeedDisk != 0 && !used.disks:
		default:
			x.journal.owe(owed.UndrawnItem(k.Name, false))
		}
	}
}

// observeTalk returns a function that reports whether the targets have talked to other nodes since.
func (x *Executor) observeTalk() (talked func() bool) {
	if _, err := x.Lenient.Proxy(); err != nil { // the traffic is invisible
		return func() bool { return true }
	}
	if !x.Virtual {
		return func() bool { return len(x.messages.watcher.Points()) > 0 }
	}
	// Most simulated trials have no watcher, but there it costs nothing to see who dials whom.
	traffic := x.traffic
	if traffic == nil {
		traffic = x.Lenient.Traffic()
	}
	return func() bool {
		return slices.ContainsFunc(x.Targets, func(node string) bool {
			return slices.ContainsFunc(x.allNodes(), func(peer string) bool { return traffic.Carries(node, peer) })
		})
	}
}

// oweStarted reports a Started function that nothing can call.
func (x *Executor) oweStarted() {
	if x.Started == nil {
		return
	}
	restarts := func(k fault.Kind) bool { return x.able[k.Name] != nil && k.Life.Fate != fault.Survives }
	// An action may stop a node, and a node may exit when it loses a dependency.
	mayRestart := slices.ContainsFunc(fault.Kinds, restarts) || len(x.Actions) > 0 || x.grouped
	requiresIt := func(node string) bool { return !slices.Contains(x.Lenient.Servers(), node) } // see explore.T.Faults
	x.journal.owe(owed.OptionItem("Started", "", mayRestart || slices.ContainsFunc(x.Targets, requiresIt), "none of the faults restarts a node"))
}
