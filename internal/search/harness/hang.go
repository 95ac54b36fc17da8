package harness

import (
	"context"
	"time"

	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/search/hang"
)

// This file says where a trial and its nodes are stuck.

// dumpTime is how long real nodes get to report their stacks.
const dumpTime = 500 * time.Millisecond

// noteWaits records what each node waits for, at the first timeout of a trial. Later the test may have given up its requests.
func (t *Trial) noteWaits() {
	if t.waits.CompareAndSwap(nil, new([]string)) {
		t.waits.Store(new(append(blockers(tenant.Current.Get(t.scope)), hang.Waits(t.nodeStacks())...)))
	}
}

// Blockers returns the barriers, faults and stopped nodes that the tests of this process may be waiting for.
func Blockers() (lines []string) {
	for _, h := range tenant.Current.All() {
		lines = append(lines, blockers(h)...)
	}
	return lines
}

// blockers returns the barriers, faults and stopped nodes that a test may be waiting for. h is nil if it has no cluster.
func blockers(h *tenant.Tenant) []string {
	if h == nil {
		return nil
	}
	lines := h.Blockers()
	for _, n := range h.Nodes {
		if !n.Running() {
			lines = append(lines, n.Name()+" is not running")
		}
	}
	return lines
}

// nodeStacks returns the goroutine dumps by node. A real program gives none.
func (t *Trial) nodeStacks() map[string]string {
	if s := t.test.Simulation; s != nil {
		return s.NodeStacks()
	}
	stacks := make(map[string]string)
	if h := tenant.Current.Get(t.scope); h != nil {
		ctx, cancel := context.WithTimeout(context.Background(), dumpTime)
		defer cancel()
		for _, d := range h.Dump(ctx, 0) {
			stacks[d.Node] = d.Stacks
		}
	}
	return stacks
}
