package execute

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/unattended"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/trial"
)

const (
	// actionTimeout limits a call of an action or of its undo. Other faults may keep it from ever returning.
	actionTimeout = 10 * time.Second
	// undoTimeout is how long an undo is retried, once all faults have healed.
	undoTimeout = 30 * time.Second
	// recoveryAnswers is how many answers show that a healed cluster serves again.
	recoveryAnswers = 8
)

// An operator runs one action at a time.
type operator struct {
	turn                // held while an action's step runs
	pending *actionCall // the call whose undo has failed, if any
}

// An actionCall is one call of an action, until it has been undone.
type actionCall struct {
	x    *Executor
	name string
	up   []string // the targets that were running before the call

	mu       sync.Mutex
	undos    []func(context.Context) error
	expected []expectedExit
}

// An expectedExit is the exit of one process that an action expects.
type expectedExit struct {
	member *member
	pid    int
	done   func()
}

type actionKey struct{}

var errNoAction = errors.New("the context does not come from an action: pass the context that the function of explore.Action receives")

// Undo is explore.Undo, with an error in place of its panic.
func Undo(ctx context.Context, f func(context.Context) error) error {
	c, ok := ctx.Value(actionKey{}).(*actionCall)
	if !ok {
		return errNoAction
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.undos = append(c.undos, f)
	return nil
}

// ExpectExit is explore.ExpectExit, with an error in place of its panic.
func ExpectExit(ctx context.Context, node string) error {
	c, ok := ctx.Value(actionKey{}).(*actionCall)
	if !ok {
		return errNoAction
	}
	m := c.x.members[node]
	if m == nil {
		return notATarget(node)
	}
	m.lock()
	defer m.unlock()
	m.holds++
	c.mu.Lock()
	defer c.mu.Unlock()
	c.expected = append(c.expected, expectedExit{m, c.x.Nodes.PID(node), c.x.Nodes.Expect(node)})
	return nil
}

// prove tries an action on one node after another, until it succeeds. Each attempt becomes a step of the plan, so that a failure
// that it causes can be replayed.
func (x *Executor) prove(action string, clients bool) {
	for _, node := range x.Targets {
		if x.Report().Hits[faultplan.ActionKey(action)] > 0 || x.decided() {
			return
		}
		s := faultplan.Step{Healed: true, Kind: fault.Action, Action: action, Nodes: []faultplan.Target{faultplan.Target(node)}}
		if clients {
			s.On.Answers = recoveryAnswers
		}
		x.run([]faultplan.Step{s})
	}
}

// act executes a step that is an action.
func (x *Executor) act(s *step, nodes []string) {
	if !x.operator.lockWithin(x.paced(faultplan.WaitTimeout)) {
		x.journal.miss(s.index, "skipped: another action was running")
		return
	}
	defer x.operator.unlock()
	defer x.Lenient.Disturb()()
	defer x.Clients.Refill()
	s.inject() // let the next step overlap the action
	until := x.expect(s.Until, slowPoll)
	var hits int64
	var failure error
	skipped := "its nodes were down"
	for round := 0; round < max(s.Rounds, 1)*len(nodes) && x.ctx.Err() == nil && !x.isHalted(); round++ {
		if x.retryUndo() != nil {
			skipped = x.operator.pending.name + " had not been undone"
			break
		}
		node := nodes[round%len(nodes)]
		if !x.Nodes.Running(node) {
			continue
		}
		c := &actionCall{x: x, name: s.Action}
		c.up = slices.DeleteFunc(slices.Clone(x.Targets), func(node string) bool { return !x.Nodes.Running(node) })
		if err := c.do(node); err != nil {
			failure = fmt.Errorf("%s: %w", node, err)
		} else {
			hits++
		}
		if round == 0 {
			until()
		}
		x.sleep(time.Duration(s.For))
		s.undo()
		if err := c.undo(); err != nil {
			x.excuse(excuse.ActionError, "the undo of "+c.name, err)
			x.operator.pending = c
		}
		x.settle()
	}
	x.journal.hit(s.Name(), hits)
	switch {
	case hits > 0:
	case failure != nil:
		x.journal.update(func(r *Report) { r.Results[s.index].Failed = trial.Text(failure.Error()) })
	default:
		x.journal.miss(s.index, "skipped: "+skipped)
	}
}

// do calls the action for a node.
func (c *actionCall) do(node string) error {
	x, began, unbegun := c.x, time.Now(), make(map[string]int)
	for _, node := range c.up {
		unbegun[node] = len(x.Nodes.Unbegun(node))
	}
	err := c.call("action "+c.name, func(ctx context.Context) error { return x.Actions[c.name](ctx, node) })
	if err == nil {
		err = c.failedStart(unbegun)
	}
	if err != nil {
		x.excuse(excuse.ActionError, c.name, err)
		x.Test.Logf("explore: %s on %s has an unknown outcome: %v", c.name, node, err)
	} else {
		x.Test.Logf("explore: %s on %s done in %v", c.name, node, time.Since(began).Round(time.Millisecond))
	}
	return err
}

// failedStart returns an error if the action could not start a node. The action then counts as failed even if it ignored that
// error, as the code of a scripted test may. before has the number of each node's Unbegun restarts before the action.
func (c *actionCall) failedStart(before map[string]int) error {
	for _, node := range c.up {
		if e := c.x.Nodes.Exit(node); e.Start {
			return fmt.Errorf("%s did not start: %s", node, e.Summary)
		}
		if all := c.x.Nodes.Unbegun(node); len(all) > before[node] {
			return fmt.Errorf("%s was not restarted: %s", node, all[len(all)-1].Summary)
		}
	}
	return nil
}

// call runs the action, or one of its undos.
func (c *actionCall) call(what string, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.WithValue(c.x.ctx, actionKey{}, c), c.x.paced(actionTimeout))
	defer cancel()
	return c.x.call(what, func() error { return f(unattended.With(ctx, c.x.nodePanicked)) })
}

// undo calls the undos that have not succeeded yet. After the last, it lets the held nodes restart.
func (c *actionCall) undo() error {
	for {
		c.mu.Lock()
		last := len(c.undos) - 1
		undos := c.undos
		c.mu.Unlock()
		if last < 0 {
			break
		}
		if err := c.call("the undo of action "+c.name, undos[last]); err != nil {
			c.x.Test.Logf("explore: undoing %s failed: %v", c.name, err)
			return err
		}
		c.mu.Lock()
		c.undos = slices.Delete(c.undos, last, last+1)
		c.mu.Unlock()
	}
	for _, e := range c.expected {
		c.x.stopExpecting(e)
	}
	for _, node := range c.up {
		c.x.reclaim(c.x.members[node])
	}
	return nil
}

// reclaim marks a node for a restart if an action has seen it exit. Outside an action, a node whose exit the test has seen would
// stay down.
func (x *Executor) reclaim(m *member) {
	m.lock()
	defer m.unlock()
	if e := x.Nodes.Exit(m.name); e.Awaited || e.Start {
		m.stale = true
	}
}

func (x *Executor) stopExpecting(e expectedExit) {
	defer e.done()
	m := e.member
	m.lock()
	defer m.unlock()
	if x.Nodes.Running(m.name) && x.Nodes.PID(m.name) == e.pid { // the expected exit might still happen later
		x.apply(x.lasting, fault.Op{Kind: fault.Kill, Nodes: []string{m.name}})
	}
	m.holds--
	m.stale = m.stale || !x.Nodes.Running(m.name)
}

// retryUndo retries the undo of the last action, if that undo has failed.
func (x *Executor) retryUndo() error {
	if x.operator.pending == nil {
		return nil
	}
	if err := x.operator.pending.undo(); err != nil {
		return err
	}
	x.operator.pending = nil
	x.settle()
	return nil
}

// finishActions retries a failed undo once all faults have healed, and fails the trial if the undo does not succeed in time.
func (x *Executor) finishActions() {
	c := x.operator.pending
	if c == nil {
		return
	}
	var err error
	timeout := x.Test.Patiently(undoTimeout, func(ctx context.Context) bool {
		x.poll(undoTimeout, 10*slowPoll, func() bool {
			err = x.retryUndo()
			return err == nil || ctx.Err() != nil
		})
		return err == nil || x.ctx.Err() != nil
	})
	if timeout != nil {
		f := finding.Classify(finding.Timeout, timeout)
		f.Signature, f.Detail = "action "+c.name+" cannot be undone", finding.Detail("error", fmt.Sprint(err))
		x.fail(f, "action %s was not undone within %v after all faults had healed: %v", c.name, timeout, err)
	}
}
