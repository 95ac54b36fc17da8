package execute

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/sys/sleep"
)

// This file takes one op through the life cycle of its kind.

const (
	// turnTimeout is how long a step waits for a node that is restarting, before it skips that node.
	turnTimeout = 500 * time.Millisecond
	// A node that has survived a disk error is restarted after aftermathAnswers more answers, or after aftermath at the latest.
	aftermathAnswers = 8
	aftermath        = 200 * time.Millisecond
)

func nothing() {}

// inject applies one op of a step, waits for it if it is armed, and reports whether it has taken effect.
func (x *Executor) inject(s *step, op fault.Op) (undo func(), ok bool) {
	kind := fault.Lookup(op.Kind)
	if kind.Layer == fault.Network {
		return x.impair(op)
	}
	m := x.members[op.Nodes[0]]
	if !m.lockWithin(x.paced(turnTimeout)) {
		x.Test.Logf("explore: skipping %s on %s, which is still starting", op.Kind, m.name)
		return nothing, false
	}
	unlock := sync.OnceFunc(m.unlock)
	defer unlock()
	if s.Reorder {
		undo, _ := x.impair(fault.Op{Kind: fault.DiskReorder, Nodes: op.Nodes, Overlay: true})
		defer undo()
	}

	switch lifeCycle := kind.LifeCycle; {
	case lifeCycle.Armed && lifeCycle.Fate == fault.Down:
		op, _ = x.apply(x.lasting, op)
		unlock() // it may fire in a process that has yet to start
		x.journal.update(func(r *Report) { r.Results[s.index].Armed = op.Args.Point == "" })
		undo, ok = x.awaitFiring(s, m, op)
		x.noteArmed(s, op, ok)
		return undo, ok

	case lifeCycle.Armed:
		if _, ok := x.try(m, op); !ok {
			return nothing, false
		}
		m.holds++
		unlock()
		x.armed(func(ctx context.Context) { x.Lenient.AwaitExit(ctx, m.name) })
		ok = !x.Nodes.Running(m.name)
		x.noteArmed(s, op, ok)
		// Only a restart is sure to end the fault: the process may already be exiting.
		return func() { x.release(m, true) }, ok

	case lifeCycle.Fate == fault.Restarted:
		if m.holds > 0 { // the node would start while another step keeps it down, or on a failing disk
			return nothing, false
		}
		x.start(m, op)
		return nothing, true

	case lifeCycle.Harm == fault.Damaged:
		return x.damage(m, op, lifeCycle.Reversible), true

	case lifeCycle.Fate == fault.Down:
		m.holds++
		_, ok = x.apply(x.lasting, op)
		return func() { x.release(m, false) }, ok

	case lifeCycle.Holds():
		return x.endanger(m, op)

	case lifeCycle.Repair != "":
		op, ok = x.try(m, op)
		return func() { x.repair(m, op, lifeCycle.Repair) }, ok
	}
	return x.impair(op)
}

// impair applies an op that leaves its nodes running.
func (x *Executor) impair(op fault.Op) (undo func(), ok bool) {
	op, ok = x.apply(x.lasting, op)
	return func() { x.undo(op) }, ok
}

// endanger applies an op that may make a node exit, even while the node starts. m is locked.
func (x *Executor) endanger(m *member, op fault.Op) (undo func(), ok bool) {
	m.holds++
	op, ok = x.apply(x.lasting, op)
	return func() {
		x.undo(op)
		hit := slices.ContainsFunc(x.Lenient.Applied(), func(a fault.Applied) bool { return a.Op.ID == op.ID && a.Hits != 0 })
		if hit && x.Nodes.Running(m.name) { // if the node has swallowed the error, let it build on the missing data
			x.answered(x.answers()+aftermathAnswers, x.paced(aftermath))
		}
		x.release(m, hit) // some programs exit only much later
	}, ok
}

// damage kills a node, and applies an op to its files. m is locked.
func (x *Executor) damage(m *member, op fault.Op, reversible bool) (undo func()) {
	// If the other nodes kept making progress, they would send the node a snapshot, which would repair the damage unnoticed.
	resume := x.Clients.Halt()
	m.holds++
	x.apply(x.lasting, fault.Op{Kind: fault.Kill, Nodes: op.Nodes})
	done, err := x.Lenient.Apply(x.lasting, op) // it may find no file to damage
	return func() {
		defer resume()
		x.release(m, false)
		if err == nil && reversible {
			op.Seed = done.Op.Seed
			x.reverse(m, op)
		}
	}
}

// reverse undoes the damage and restarts a node that has refused its damaged files, so that a later step can try other damage.
// This works unless the failed start has changed the files.
func (x *Executor) reverse(m *member, op fault.Op) {
	m.lock()
	defer m.unlock()
	if m.holds == 0 && !x.Nodes.Running(m.name) && x.ctx.Err() == nil {
		x.Lenient.Apply(x.lasting, op)
		x.restart(m)
	}
}

// awaitFiring waits for an armed op to terminate its node, or else disarms it.
func (x *Executor) awaitFiring(s *step, m *member, op fault.Op) (undo func(), fired bool) {
	if s.Throughout {
		x.awaitThroughout(s, m, op)
	} else {
		x.armed(func(ctx context.Context) {
			x.poll(x.paced(faultplan.ArmedFor), slowPoll, func() bool { return x.hasEnded(op) || ctx.Err() != nil })
		})
	}
	// A start in progress may still reach the trigger: on a busy machine it outlasts the wait above.
	x.poll(maxSlowness*faultplan.ArmedFor, slowPoll, func() bool { return !m.taken() || !x.Lenient.IsActive(op.ID) })
	x.undo(op)
	// This waits if another step has noticed the crash, and is recording it.
	if _, fired := x.Lenient.Progress(op.ID); !fired {
		return nothing, false
	}
	x.journal.reach(s.index)
	m.lock()
	defer m.unlock()
	m.holds++
	return func() { x.release(m, false) }, true
}

// awaitThroughout waits for an armed op for as long as any other, and then until the earlier steps have been undone. That may be a whole
// trial, so it seldom looks, and asks the disks only if the node is down.
func (x *Executor) awaitThroughout(s *step, m *member, op fault.Op) {
	hasFired := func() bool { return !x.Lenient.IsActive(op.ID) || !x.Nodes.Running(m.name) && x.hasEnded(op) }
	x.poll(x.paced(faultplan.ArmedFor), crashPoll, hasFired)
	for i := range s.earlier {
		for healed := s.earlier[i].healed; healed.Err() == nil && !hasFired(); {
			sleep.For(healed, crashPoll)
		}
	}
}

// hasEnded reports whether an armed op has fired, or was disarmed.
func (x *Executor) hasEnded(op fault.Op) bool {
	x.Lenient.Settle()
	return !x.Lenient.IsActive(op.ID)
}

// armed keeps the clients busy while await waits for a fault to fire, unless the trial is lean. The context of await ends when
// the executor stops waiting for the fault.
func (x *Executor) armed(await func(context.Context)) {
	if !faultplan.IsLean(x.Seed) {
		defer x.Clients.Hurry()()
	}
	ctx, cancel := context.WithTimeout(x.ctx, x.paced(faultplan.ArmedFor))
	defer cancel()
	enough := x.answers() + faultplan.ArmedAnswers
	go func() {
		defer cancel()
		x.Clients.AwaitAnswers(ctx, enough)
	}()
	await(ctx)
}

// apply applies an op that must succeed, and reports whether it did. An error that is not excused has already decided the trial's
// verdict.
func (x *Executor) apply(ctx context.Context, op fault.Op) (fault.Op, bool) {
	a, err := x.Strict.Apply(ctx, op)
	if fault.UnlessExcused(err) != nil {
		x.stop()
	}
	return a.Op, err == nil
}

// try applies an op that needs a running node. Another step may kill the node at any moment, and the runtime reports any other
// exit.
func (x *Executor) try(m *member, op fault.Op) (fault.Op, bool) {
	if !x.Nodes.Running(m.name) {
		return op, false
	}
	a, err := x.Lenient.Apply(x.lasting, op)
	return a.Op, err == nil
}

// undo ends a fault of a link, a disk or a clock, or a preemption.
func (x *Executor) undo(op fault.Op) {
	if x.Lenient.IsActive(op.ID) {
		x.apply(x.lasting, op.Undo())
	}
}

// repair ends a fault of a process, unless a crash or a later fault has taken its place.
func (x *Executor) repair(m *member, op fault.Op, kind string) {
	m.lock()
	defer m.unlock()
	if x.Lenient.IsActive(op.ID) {
		x.try(m, fault.Op{Kind: kind, Nodes: op.Nodes})
	}
}
