package explore

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/excuse"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/finding"
)

const (
	// turnTimeout is how long a step waits for a node that is restarting, before it spares that node.
	turnTimeout = 500 * time.Millisecond
	// startedTimeout limits a call of the function of Started.
	startedTimeout = 30 * time.Second
	// damagedTimeout limits the start of a node with damaged files, which may never become ready.
	damagedTimeout = 5 * time.Second
	// A node that has survived a disk error restarts after so many answers, or this long.
	aftermathAnswers = 8
	aftermath        = 200 * time.Millisecond
)

// A member is a node that steps act on. Steps overlap, so a node restarts only when the last one that
// keeps it down has been undone.
type member struct {
	*dist.Node
	turn chan struct{} // a lock for the node's process and for the fields below, which can be given up on

	pid       int  // of the last process that the test or the function of Started has set up
	holds     int  // steps that keep it from restarting
	stale     bool // it has to restart even if it runs
	unstarted bool // the function of Started has failed, which other faults may explain
}

func (m *member) lock()   { m.turn <- struct{}{} }
func (m *member) unlock() { <-m.turn }

// inject applies one op of a step, waits for it if it is armed, and reports whether it has taken effect.
func (x *executor) inject(op fault.Op, reorder bool) (undo func(), struck bool) {
	ctx, nothing := x.t.Context(), func() {}
	if fault.Lookup(op.Kind).Layer == fault.Network {
		op, ok := x.apply(ctx, op)
		return func() { x.undo(op) }, ok
	}
	m := x.nodes[op.Nodes[0]]
	select {
	case m.turn <- struct{}{}:
	case <-time.After(x.paced(turnTimeout)):
		x.t.Logf("explore: skipping %s on %s, which is still starting", op.Kind, m.Name())
		return nothing, false
	}
	unlock := sync.OnceFunc(m.unlock)
	defer unlock()
	if reorder {
		mode, _ := x.apply(ctx, fault.Op{Kind: fault.DiskReorder, Nodes: op.Nodes, Overlay: true})
		defer x.undo(mode)
	}
	release := func(stale bool) {
		m.lock()
		defer m.unlock()
		m.holds, m.stale = m.holds-1, m.stale || stale
		x.restart(m)
	}

	switch op.Kind {
	case fault.Pause:
		op, ok := x.try(m, op)
		return func() { x.resume(m, op) }, ok

	case fault.Kill, fault.Stop, fault.PowerOff:
		m.holds++
		_, ok := x.apply(ctx, op)
		return func() { release(false) }, ok

	case fault.FlipBits, fault.Truncate:
		// If the others went on, they would send the node a snapshot, and the damage would be gone unseen.
		resume := x.t.scope.Pace.Halt()
		m.holds++
		x.apply(ctx, fault.Op{Kind: fault.Kill, Nodes: op.Nodes})
		done, err := x.in.Apply(ctx, op) // it may find no file to damage
		return func() {
			defer resume()
			if release(false); err == nil && op.Kind == fault.FlipBits {
				x.flipBack(m, done.Op)
			}
		}, true

	case fault.Replace:
		if m.holds > 0 { // it would start before its time, or on a failing disk
			return nothing, false
		}
		x.start(m, op.Kind)
		return nothing, true

	case fault.DiskFail, fault.DiskFull: // a node that starts on such a disk may well exit
		m.holds++
		op, ok := x.apply(ctx, op)
		return func() {
			x.undo(op)
			hit := x.hasHit(op)
			if hit && m.Running() { // if it has swallowed the error, it now builds on what is missing
				x.answered(aftermathAnswers, x.paced(aftermath))
			}
			release(hit) // some programs exit only much later
		}, ok

	case fault.KillAt, fault.PowerOffAt:
		op, _ := x.apply(ctx, op)
		unlock()
		x.armed(func(ctx context.Context) { // it may fire in a process that has yet to start
			x.poll(x.paced(faultplan.ArmedFor), slowPoll, func() bool {
				x.in.Settle()
				return !x.in.IsActive(op.ID) || ctx.Err() != nil
			})
		})
		x.undo(op)
		_, hit := x.in.Progress(op.ID) // which waits if another step has noticed the crash, and is recording it
		if x.t.spec.files.learn(op.Args.Files, hit); !hit {
			return nothing, false
		}
		m.lock()
		defer m.unlock()
		m.holds++
		return func() { release(false) }, true

	case fault.Failpoint:
		if _, ok := x.try(m, op); !ok {
			return nothing, false
		}
		m.holds++
		unlock()
		x.armed(func(ctx context.Context) { x.in.AwaitExit(ctx, m.Name()) })
		// Only a restart is sure to end it: the panic may be under way.
		return func() { release(true) }, !m.Running()
	}
	op, ok := x.apply(ctx, op)
	return func() { x.undo(op) }, ok
}

// armed keeps the clients busy while await waits for a fault to fire. Its context ends when the fault
// is given up.
func (x *executor) armed(await func(context.Context)) {
	defer x.t.scope.Pace.Hurry()()
	ctx, cancel := context.WithTimeout(x.ctx, x.paced(faultplan.ArmedFor))
	defer cancel()
	enough := x.t.answers() + faultplan.ArmedAnswers
	go func() {
		defer cancel()
		x.t.awaitAnswers(ctx, enough)
	}()
	await(ctx)
}

// flipBack gives a node that has refused its damaged files another chance, so that a later step can try
// other bits. The same seed flips the same bits, unless the failed start has changed the files.
func (x *executor) flipBack(m *member, flip fault.Op) {
	m.lock()
	defer m.unlock()
	if m.holds == 0 && !m.Running() && x.ctx.Err() == nil {
		x.in.Apply(x.t.Context(), fault.Op{Kind: flip.Kind, Nodes: flip.Nodes, Args: flip.Args, Seed: flip.Seed})
		x.restart(m)
	}
}

// try applies an op that needs a running node. Another step may end the node at any moment, and the
// runtime reports any other exit.
func (x *executor) try(m *member, op fault.Op) (fault.Op, bool) {
	if !m.Running() {
		return op, false
	}
	a, err := x.in.Apply(x.t.Context(), op)
	return a.Op, err == nil
}

// undo ends a fault of a link, a disk or a clock, or a preemption.
func (x *executor) undo(op fault.Op) {
	if x.in.IsActive(op.ID) {
		x.apply(x.t.Context(), op.Undo())
	}
}

// resume ends a pause, unless a crash or a later pause has taken its place.
func (x *executor) resume(m *member, pause fault.Op) {
	m.lock()
	defer m.unlock()
	if x.in.IsActive(pause.ID) {
		x.try(m, fault.Op{Kind: fault.Resume, Nodes: pause.Nodes})
	}
}

func (x *executor) hasHit(op fault.Op) bool {
	return slices.ContainsFunc(x.in.Applied(), func(a fault.Applied) bool { return a.Op.ID == op.ID && a.Hits != 0 })
}

// restart brings a node back if no step keeps it down. m is locked.
func (x *executor) restart(m *member) {
	if m.holds == 0 && (m.stale || x.in.NeedsRestart(m.Name())) && x.ctx.Err() == nil {
		x.start(m, fault.Restart)
	}
}

// start restarts or replaces a node, and then what ran on it. m is locked.
func (x *executor) start(m *member, kind string) {
	ctx := x.t.Context()
	damaged := kind == fault.Restart && x.in.Harm(m.Name()) == fault.Damaged
	if damaged {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, x.paced(damagedTimeout))
		defer cancel()
	}
	m.stale, m.unstarted = false, false
	began, alone := time.Now(), x.active.Load() <= 1
	_, ok := x.apply(ctx, fault.Op{Kind: kind, Nodes: []string{m.Name()}})
	if ok && alone { // otherwise it may have waited for another fault to end
		x.observe(time.Since(began))
	}
	if !ok && damaged {
		x.t.scope.Tally.Excuse(excuse.DamagedNode, 1)
	}
	if ok && x.started != nil {
		x.startWhatRan(ctx, m, damaged)
	}
}

// startWhatRan calls the function of Started for a node's new process. m is locked.
func (x *executor) startWhatRan(ctx context.Context, m *member, damaged bool) {
	m.pid = m.PID()
	ctx, cancel := context.WithTimeout(ctx, startedTimeout)
	defer cancel()
	defer x.guard("the Started function")
	active, begun := x.active.Load(), x.begun.Load()
	switch err := x.started(ctx, m.Node); {
	case err == nil:
	case damaged:
		x.t.scope.Tally.Excuse(excuse.DamagedNode, 1)
		x.t.Logf("explore: the Started function failed on %s; the trial continues, because the node's files are damaged: %v", m.Name(), err)
	case active > 1 || x.begun.Load() > begun:
		m.unstarted = true
		x.t.scope.Tally.Excuse(excuse.StartDuringFaults, 1)
		x.t.Logf("explore: the Started function failed on %s during other faults, and will be retried when they have healed: %v", m.Name(), err)
	default:
		f := finding.Finding{Kind: finding.Violation, Signature: "a node does not start again"}
		if ctx.Err() != nil {
			f.Kind = finding.Timeout
		}
		x.t.Error(f.Text(fmt.Sprintf("explore: the Started function failed on %s: %v", m.Name(), err)))
		x.stop()
	}
}

// revive restarts the nodes that are still down when all steps have been undone, all at once: none may
// become ready without the others. A damaged node has had its try.
func (x *executor) revive() {
	var wg sync.WaitGroup
	for _, m := range x.nodes {
		if x.in.Harm(m.Name()) != fault.Damaged {
			wg.Go(func() {
				m.lock()
				defer m.unlock()
				m.stale = m.unstarted
				x.restart(m)
			})
		}
	}
	wg.Wait()
}
