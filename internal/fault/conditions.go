package fault

import (
	"maps"
	"slices"
	"sync"
)

// This file says what faults are doing to a cluster at the moment, for the checks that run during them.

// Conditions describes the active faults, and the ops in progress. It says nothing of nodes that are down or paused.
type Conditions struct {
	Disturbed map[int]bool    // the nodes that may not work as usual
	Impaired  map[Target]bool // the links that have any fault
	Blocked   map[Target]bool // those of them that nothing passes, and that no op in progress may have opened
	Resuming  map[int]bool    // the paused nodes that may be running already
}

// A Listener is called on the goroutines that apply ops, without any lock of the Injector.
type Listener struct {
	Before  func() // an op is about to begin
	Changed func() // the results of Conditions and Changing may have changed
	After   func() // an op has been applied
}

// audience is the part of an Injector's state that only listeners need.
type audience struct {
	mu        sync.Mutex
	listeners []*Listener
	pending   []*pendingOp
}

// A pendingOp is in progress, so it may have taken effect although the ledger lacks it.
type pendingOp struct {
	Entry
	scope func(Target) bool // where it ends other ops
}

// Listen calls a Listener until stop is called.
func (in *Injector) Listen(l *Listener) (stop func()) {
	a := &in.audience
	a.mu.Lock()
	defer a.mu.Unlock()
	a.listeners = append(slices.Clip(a.listeners), l)
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.listeners = slices.DeleteFunc(slices.Clone(a.listeners), func(other *Listener) bool { return other == l })
	}
}

// Disturb counts all nodes as disturbed until end is called. It is for a function of the test that may do anything to them.
func (in *Injector) Disturb() (end func()) {
	e := Entry{Op: Op{Kind: Action}, Kind: Lookup(Action)}
	for i := range in.cluster.Nodes {
		e.Targets = append(e.Targets, Target{i, i})
	}
	return in.audience.announce(pendingOp{e, func(Target) bool { return false }})
}

// announce tells the listeners of an op, which is in progress until end is called.
func (a *audience) announce(e pendingOp) (end func()) {
	a.mu.Lock()
	listeners := a.listeners
	a.mu.Unlock()
	for _, l := range listeners {
		l.Before()
	}
	a.change(func() { a.pending = append(slices.Clip(a.pending), &e) })
	return func() {
		a.change(func() {
			a.pending = slices.DeleteFunc(slices.Clone(a.pending), func(other *pendingOp) bool { return other == &e })
		})
		for _, l := range listeners {
			l.After()
		}
	}
}

func (a *audience) change(update func()) {
	a.mu.Lock()
	update()
	listeners := a.listeners
	a.mu.Unlock()
	for _, l := range listeners {
		l.Changed()
	}
}

func (a *audience) inProgress() []*pendingOp {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.pending
}

// Changing returns the nodes that are being stopped or started, by their indexes.
func (in *Injector) Changing() map[int]bool {
	changing := make(map[int]bool)
	for _, e := range in.audience.inProgress() {
		if lifeCycle := e.Kind.LifeCycle; !lifeCycle.Armed && (lifeCycle.Fate == Down || lifeCycle.Fate == Restarted) {
			changing[e.Targets[0].From] = true
		}
	}
	return changing
}

// Conditions returns the present conditions.
func (in *Injector) Conditions() Conditions {
	c := Conditions{Disturbed: make(map[int]bool), Impaired: make(map[Target]bool), Resuming: make(map[int]bool)}
	pending := in.audience.inProgress() // before the ledger, which an op enters before it is over
	active := in.active()
	c.Blocked = active.Links(Held)
	for _, e := range active {
		if !in.isSetting(e.Op) {
			c.add(&e)
		}
	}
	for _, e := range pending {
		after, _ := active.with(e.Kind, e.Op, reach{e.Targets, e.scope})
		staysBlocked := after.Links(Held)
		maps.DeleteFunc(c.Blocked, func(link Target, _ bool) bool { return !staysBlocked[link] })
		if e.Op.Kind == Resume {
			c.Resuming[e.Targets[0].From] = true
		}
		if !e.Op.IsRepair() {
			c.add(&e.Entry)
		}
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	for i, n := range in.cluster.Nodes {
		if in.harms[n.Name] == Damaged || in.tainted[n.Name] {
			c.Disturbed[i] = true
		}
	}
	return c
}

// add enters the targets of a fault, unless that does nothing before its node crashes.
func (c *Conditions) add(e *Entry) {
	if e.Kind.LifeCycle.Unarmed != "" || e.Op.Kind == DiskReorder {
		return
	}
	for _, t := range e.Targets {
		if e.Kind.Layer == Network {
			c.Impaired[t] = true
		} else {
			c.Disturbed[t.From] = true
		}
	}
}

// noteTaint records whether an op that has taken effect leaves a process that cannot be trusted to recover. in.mu is held.
func (in *Injector) noteTaint(op Op) {
	switch fate := LifeCycleOf(op.Kind).Fate; {
	case fate == Tainted && !op.IsRepair():
		in.tainted[op.Nodes[0]] = true
	case fate == Restarted:
		delete(in.tainted, op.Nodes[0])
	}
}
