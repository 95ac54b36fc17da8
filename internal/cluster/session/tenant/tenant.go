package tenant

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/session/bootstrap"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/requirement"
	"github.com/distkit/dist/runtime/manager"
)

// A Tenant is a test's lease, and where and when the test asked for it.
type Tenant struct {
	*manager.Lease
	At    string    // file:line of the Require
	Began time.Time // when the test asked
	Scope *scope.Scope

	// FailedInSweep says that a sweep has failed the test, and has drawn the failure for the report. The nodes' last log lines
	// are then those of a later run, and would only push the result off the screen.
	FailedInSweep atomic.Bool

	uses   sync.Map // of *Use, by the node's name
	namers namers
}

// Current is the tenant of a scope. It is set in each scope that has a lease.
var Current scope.Key[*Tenant]

// MaySkip reports whether the user has allowed the test to be skipped for something that the machine lacks.
func (h *Tenant) MaySkip() bool {
	policy, _ := h.Request.Config.Unavailable()
	return h.Request.Requirement.Optional || policy == "skip"
}

// Admits returns an error if a second Require by the same test cannot use the test's existing cluster.
func (h *Tenant) Admits(o requirement.Requirement) error {
	has := h.Request.Requirement
	if has.Groups != nil || o.Groups != nil {
		return h.admitsGroups(o)
	}
	switch {
	case o.Nodes != 0 && o.Nodes != h.Size() && o.Nodes != has.Nodes:
		return fmt.Errorf("%d nodes asked for, the test's cluster has %d", o.Nodes, h.Size())
	case o.Min > h.Size():
		return fmt.Errorf("at least %d nodes asked for, the test's cluster has %d", o.Min, h.Size())
	case o.Program != has.Program && o.Program != "":
		return fmt.Errorf("program %q asked for, the test's cluster runs %q", o.Program, has.Program)
	}
	for _, p := range o.Ports {
		// A program's ports exist even if the test has not asked for them.
		if h.Nodes[0].Addr(p) == "" {
			return fmt.Errorf("port %q asked for, the test's cluster does not have it", p)
		}
	}
	return nil
}

// admitsGroups implements Admits if the test's cluster has groups, or the call names some. The call may leave out groups.
func (h *Tenant) admitsGroups(o requirement.Requirement) error {
	for _, g := range o.Groups {
		has, ok := needs.FindGroup(h.Request.Requirement, g.Name)
		if !ok {
			return fmt.Errorf("group %s asked for, the test's cluster has %s", g.Name, bootstrap.Describe(h.Request.Requirement, 0))
		}
		size := 0
		for _, n := range h.Nodes {
			if n.Group() == g.Name {
				size++
			}
		}
		switch {
		case g.Nodes != 0 && g.Nodes != size && g.Nodes != has.Nodes:
			return fmt.Errorf("group %s: %d nodes asked for, the test's cluster has %d", g.Name, g.Nodes, size)
		case g.Min > size:
			return fmt.Errorf("group %s: at least %d nodes asked for, the test's cluster has %d", g.Name, g.Min, size)
		case g.Program != has.Program && g.Program != "":
			return fmt.Errorf("group %s: program %q asked for, the test's cluster runs %q", g.Name, g.Program, has.Program)
		}
		for _, p := range g.Ports {
			if !slices.Contains(has.Ports, p) {
				return fmt.Errorf("group %s: port %q asked for, the test's cluster does not have it", g.Name, p)
			}
		}
	}
	if o.Nodes != 0 || o.Min != 0 || o.Program != "" || o.Ports != nil {
		return fmt.Errorf("the test's cluster has groups: say which one the options are for, with dist.Group")
	}
	return nil
}

// PIDs returns the process IDs of the nodes. ok is false if a node runs where this machine cannot see it.
func (h *Tenant) PIDs() (pids []int, ok bool) {
	ok = true
	for _, n := range h.Nodes {
		if pid := n.PID(); pid != 0 {
			pids = append(pids, pid)
		} else if n.Running() {
			ok = false
		}
	}
	return pids, ok
}

// Blockers lists what may keep a test from going on, besides its code: the barriers at which somebody waits, and the active faults.
// It asks no node.
func (h *Tenant) Blockers() []string {
	lines := h.Calls().Waits().Lines()
	for _, text := range fault.Active(h.Faults()) {
		lines = append(lines, "active fault: "+text)
	}
	for _, n := range h.Nodes {
		if n.IsEmbedded() && n.State().Paused {
			lines = append(lines, "a call into "+n.Name()+" waits for Resume, which nobody has called: resume it first, or use Node.Run with a deadline")
		}
	}
	return lines
}

// PortsOf returns the names of the ports that a node has.
func (h *Tenant) PortsOf(n *manager.Node) []string {
	if p := h.Request.Config.Programs[n.Program()]; p != nil {
		return p.Ports
	}
	if a := h.Request.Config.Attach[n.Program()]; a != nil && len(a.Nodes) > 0 {
		return slices.Collect(maps.Keys(a.Nodes[0]))
	}
	if g, ok := needs.FindGroup(h.Request.Requirement, n.Group()); ok {
		return g.Ports
	}
	return h.Request.Requirement.Ports
}
