package execute

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
)

const (
	// startedTimeout limits a call of the Started function.
	startedTimeout = 30 * time.Second
	// damagedTimeout limits the start of a node with damaged files, which may never become ready.
	damagedTimeout = 5 * time.Second
)

// A member is a node that steps act on. Steps overlap, so a node restarts only when the last step that keeps it down has been
// undone.
type member struct {
	name     string
	hasFiles atomic.Bool

	turn // guards the node's process, and the fields below

	pid       int  // of the last process that the test or the Started function has set up
	holds     int  // the number of steps that keep the node from restarting
	stale     bool // the node has to restart even if it is running
	unstarted bool // the Started function has failed, which other faults may explain
}

// release ends one hold on a node. If stale is set, the node restarts even if it is running.
func (x *Executor) release(m *member, stale bool) {
	m.lock()
	defer m.unlock()
	m.holds--
	m.stale = m.stale || stale
	x.restart(m)
}

// restart brings a node back if no step keeps it down. m is locked.
func (x *Executor) restart(m *member) {
	if m.holds == 0 && (m.stale || x.Lenient.NeedsRestart(m.name)) && x.ctx.Err() == nil {
		x.start(m, fault.Op{Kind: fault.Restart, Nodes: []string{m.name}})
	}
}

// start restarts or replaces a node, and then calls the Started function for it. m is locked.
func (x *Executor) start(m *member, op fault.Op) {
	ctx := x.lasting
	damaged := op.Kind == fault.Restart && x.Lenient.Harm(m.name) == fault.Damaged
	if damaged {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, x.paced(damagedTimeout))
		defer cancel()
	}
	m.stale, m.unstarted = false, false
	began, alone := time.Now(), x.active.Load() <= 1
	x.notePassed(point.Anywhere, m.name)
	_, err := x.Strict.Quiet().Apply(ctx, op)
	x.notePassed(point.Starting, m.name)
	ok := err == nil
	switch {
	case fault.UnlessExcused(err) == nil:
	case x.Nodes.Exit(m.name).Deprived():
		x.Test.Logf("explore: %s did not start without the nodes that it needs, and will be restarted when they are back", m.name)
	default:
		x.Strict.Fail(err)
		x.stop()
	}
	if ok && alone { // otherwise it may have waited for another fault to end
		x.Observe(time.Since(began))
	}
	if ok && x.Started != nil && x.members[m.name] != nil {
		x.startWhatRan(ctx, m, damaged)
	}
}

// startWhatRan calls the Started function for a node's new process. m is locked.
func (x *Executor) startWhatRan(ctx context.Context, m *member, damaged bool) {
	m.pid = x.Nodes.PID(m.name)
	ctx, cancel := context.WithTimeout(ctx, startedTimeout)
	defer cancel()
	active, begun := x.active.Load(), x.begun.Load()
	switch err := x.call("the Started function", func() error { return x.Started(ctx, m.name) }); {
	case err == nil, err == errPanicked:
	case damaged:
		x.excuse(excuse.DamagedNode, "", fmt.Errorf("%s: %w", m.name, err))
		x.Test.Logf("explore: the Started function failed on %s; the trial continues, because the node's files are damaged: %v", m.name, err)
	case x.Nodes.Exit(m.name).Deprived():
	case active > 1 || x.Deprived(m.name, 0) || x.begun.Load() > begun:
		m.unstarted = true
		x.excuse(excuse.StartDuringFaults, "", fmt.Errorf("%s: %w", m.name, err))
		x.Test.Logf("explore: the Started function failed on %s during other faults, and will be retried when they have healed: %v", m.name, err)
	default:
		f := finding.New(finding.Violation, "a node does not start again")
		f.Detail = finding.Detail("error", err.Error())
		if ctx.Err() != nil {
			f.Kind = finding.Timeout
		}
		x.fail(f, "the Started function failed on %s: %v", m.name, err)
	}
}

// revive concurrently restarts the nodes that are still down after all steps have been undone: a node may be unable to become
// ready without the others. A damaged node has already had its one attempt.
func (x *Executor) revive() {
	var wg sync.WaitGroup
	for _, m := range x.members {
		if x.Lenient.Harm(m.name) != fault.Damaged {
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

// settle restarts the nodes that an action has left down, and calls the Started function for the nodes that the action has
// restarted itself.
func (x *Executor) settle() {
	var wg sync.WaitGroup
	for _, m := range x.members {
		wg.Go(func() {
			m.lock()
			defer m.unlock()
			if x.Lenient.Harm(m.name) != fault.Damaged {
				x.restart(m)
			}
			if x.Started != nil && x.Nodes.Running(m.name) && x.Nodes.PID(m.name) != m.pid && x.ctx.Err() == nil {
				x.startWhatRan(x.lasting, m, false)
			}
		})
	}
	wg.Wait()
}
