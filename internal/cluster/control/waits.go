package control

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/text/spelling"
)

// This file shows the waits of a lease to those who describe a hang, or look for a deadlock.

// activity is shared by the calls and the barriers of a hub.
type activity struct {
	epoch     atomic.Uint64 // see lease.Waits
	deadlines atomic.Int32  // how many of the calls and waits in progress have a deadline
	onWait    atomic.Pointer[func()]
}

// begin counts a call or a wait, until end is called with the same argument.
func (a *activity) begin(hasDeadline bool) {
	if hasDeadline {
		a.deadlines.Add(1)
	}
	a.epoch.Add(1)
}

func (a *activity) end(hasDeadline bool) {
	a.epoch.Add(1)
	if hasDeadline {
		a.deadlines.Add(-1)
	}
}

func hasDeadline(ctx context.Context) bool {
	_, ok := ctx.Deadline()
	return ok
}

// OnWait implements [lease.Calls].
func (h *Hub) OnWait(f func()) { h.activity.onWait.Store(&f) }

// Waits implements [lease.Calls].
func (h *Hub) Waits() lease.Waits {
	w := lease.Waits{Epoch: h.activity.epoch.Load(), Deadline: h.activity.deadlines.Load() > 0}
	for _, e := range h.endpoints {
		p := e.node.Current()
		w.Nodes = append(w.Nodes, lease.NodeWaits{Calls: len(e.pendingCalls()), Frozen: !p.Running() || p.Paused()})
	}
	first := 0
	for _, g := range h.config.Groups {
		if b := h.barriers[g.Name]; b != nil {
			b.addWaits(&w, g.Name, w.Nodes[first:])
		}
		first += g.Nodes
	}
	return w
}

// addWaits adds the waits of a group to w. nodes begins with the group's part of w.Nodes.
func (b *barriers) addWaits(w *lease.Waits, group string, nodes []lease.NodeWaits) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, bar := range b.occupied() {
		r := bar.round
		w.Test += r.observers + r.waiting[theTest]
		for i := range b.members {
			nodes[i].Barriers += r.waiting[i]
		}
		w.Barriers = append(w.Barriers, lease.Barrier{Group: group, Observed: r.observers > 0, Hint: b.hint(bar), BarrierError: *b.explain(bar)})
	}
}

// occupied returns the barriers at which somebody waits, sorted by name. b.mu is held.
func (b *barriers) occupied() (all []*barrier) {
	for _, name := range slices.Sorted(maps.Keys(b.named)) {
		if r := b.named[name].round; r != nil && len(r.waiting)+r.observers > 0 {
			all = append(all, b.named[name])
		}
	}
	return all
}

// hint suggests another name for a barrier that has never been passed. b.mu is held.
func (b *barriers) hint(bar *barrier) string {
	var passed []string
	for _, name := range slices.Sorted(maps.Keys(b.named)) {
		if b.named[name].passed > 0 {
			passed = append(passed, name)
		}
	}
	if bar.passed > 0 {
		return ""
	}
	return strings.TrimSpace(spelling.DidYouMean(bar.name, passed))
}

// explain returns the error of a barrier's round, without asking any node. b.mu is held.
func (b *barriers) explain(bar *barrier) *nodeproto.BarrierError {
	e, absent := b.attendance(bar)
	for _, a := range absent {
		if a.ask != nil {
			if state := a.ask.condition(); state != "" {
				a.known = append(a.known, state)
			} else if a.known == nil {
				a.known = []string{a.ask.occupation()}
			}
		}
		e.Missing = append(e.Missing, nodeproto.Missing{Node: a.name, Reason: strings.Join(a.known, "; ")})
	}
	return e
}

// occupation says which functions a node is running, or how its last one has failed.
func (e *endpoint) occupation() string {
	var functions []string
	e.eachCall(func(c *call) {
		if c.function != "" {
			functions = append(functions, stack.ShortName(c.function))
		}
	})
	slices.Sort(functions)
	switch failure := e.lastFailure(); {
	case functions != nil:
		return "it is running " + strings.Join(slices.Compact(functions), ", ")
	case failure.text != "":
		return failure.text
	case len(e.served()) > 0:
		return "only its server is running"
	}
	return noFunction
}

// FailBarriers implements [lease.Calls].
func (h *Hub) FailBarriers() {
	var failed []*round
	for _, g := range h.config.Groups {
		if b := h.barriers[g.Name]; b != nil {
			failed = append(failed, b.failAll()...)
		}
	}
	for _, r := range failed { // only now, so that no waiter goes on to a barrier that is yet to be failed
		close(r.over)
	}
}

// failAll ends the rounds at which somebody waits, but leaves it to the caller to wake the waiters.
func (b *barriers) failAll() (failed []*round) {
	b.mu.Lock()
	defer b.mu.Unlock()
	occupied := b.occupied()
	for _, bar := range occupied { // first, because each error refers to the other barriers
		bar.round.err = b.explain(bar)
	}
	for _, bar := range occupied {
		failed = append(failed, bar.round)
		bar.round = nil
	}
	return failed
}
