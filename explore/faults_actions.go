package explore

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/gotest/eventually"
	"github.com/distkit/dist/internal/stack"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/internal/unattended"
)

const (
	// actionTimeout limits a call of an action or of its undo. Other faults may keep it from ever ending.
	actionTimeout = 10 * time.Second
	// undoTimeout is how long an undo is tried again, once all faults have healed.
	undoTimeout = 30 * time.Second
)

// Action adds an operator's action to the search, such as compacting a log, transferring leadership, or
// upgrading a node. It is a step like any fault: it targets a random node, overlaps with faults and
// preemptions, and is saved, shrunk and counted. The name is one word, and must not be a kind of fault.
// [Only] does not exclude actions.
//
// f receives the node as [dist.Node.Try] returns it, and a context that expires after ten seconds, or later
// if the system is slow. An error means that the outcome is unknown: it does not fail the trial, and the
// step does not count as a hit. The search's summary counts such errors, and shows the last one.
// Actions run one at a time.
//
// Shrinking may delete any step, so f must leave the cluster intact, or register an [Undo] that repairs
// it. Nodes that f stops are restarted, as after any other step.
func Action(name string, f func(ctx context.Context, n *dist.Node) error) Option {
	return func(o *options) {
		switch err := faultplan.CheckAction(name); {
		case err != nil:
			o.err = err
		case f == nil:
			o.err = fmt.Errorf("the function of action %q is nil", name)
		case o.actions[name] != nil:
			o.err = fmt.Errorf("two actions are named %q: rename one", name)
		case o.actions == nil:
			o.actions = map[string]action{name: f}
		default:
			o.actions[name] = f
		}
	}
}

type action func(context.Context, *dist.Node) error

// Undo registers f to be called when the step of an [Action] ends. ctx is the context of that action. Call
// Undo before the operation that f undoes: an operation may take effect even if it returns an error, so f
// must work either way.
//
// If f returns an error, it is retried once all faults have healed, for up to 30 seconds; after that the
// trial fails. No other action starts until f has succeeded. Multiple functions are called in reverse
// order. Undo panics if ctx does not come from an action.
func Undo(ctx context.Context, f func(ctx context.Context) error) {
	c := callOf(ctx, "Undo")
	c.mu.Lock()
	defer c.mu.Unlock()
	c.undos = append(c.undos, f)
}

// ExpectExit declares that an [Action] may make the current process of n exit, as removing a member does.
// ctx is the context of that action. The exit is then not reported as a crash. No step restarts the node
// until the action has been undone; if the process is still running then, it is killed and restarted.
// ExpectExit panics if ctx does not come from an action.
func ExpectExit(ctx context.Context, n *dist.Node) {
	c := callOf(ctx, "ExpectExit")
	m := c.x.nodes[n.Name()]
	if m == nil {
		panic(fmt.Sprintf("explore.ExpectExit: %s is not one of the running nodes passed to Faults", n.Name()))
	}
	m.lock()
	defer m.unlock()
	m.holds++
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held = append(c.held, process{m, m.PID()})
	c.waits.Go(func() { m.Try().Wait(c.expecting) })
}

// An actionCall is one call of an action, until it has been undone.
type actionCall struct {
	x    *executor
	name string

	expecting context.Context // ends when exits are crashes again
	stop      context.CancelFunc
	waits     sync.WaitGroup

	mu    sync.Mutex
	undos []func(context.Context) error
	held  []process
}

// A process is one that is expected to exit.
type process struct {
	*member
	expected int // its id
}

type actionKey struct{}

func callOf(ctx context.Context, function string) *actionCall {
	c, ok := ctx.Value(actionKey{}).(*actionCall)
	if !ok {
		panic("explore." + function + ": the context does not come from an action: pass the context that the function of explore.Action receives")
	}
	return c
}

// An operator runs one action at a time.
type operator struct {
	turn    chan struct{} // a lock for pending, held during an action, which can be given up on
	pending *actionCall   // whose undo has failed
}

// act executes a step that is an action.
func (x *executor) act(i int, s faultplan.Step, nodes []string, own *progress) {
	select {
	case x.operator.turn <- struct{}{}:
		defer func() { <-x.operator.turn }()
	case <-time.After(x.paced(faultplan.Patience)):
		x.t.miss(i, "skipped: another action was running")
		return
	}
	defer x.t.scope.Pace.Refill()
	own.inject() // the next step is to overlap it
	until, hits, why := x.expect(s.Until, slowPoll), int64(0), "skipped: its nodes were down"
	for round := 0; round < max(s.Rounds, 1)*len(nodes) && x.ctx.Err() == nil; round++ {
		if pending := x.operator.pending; pending != nil {
			if pending.undo() != nil {
				why = "skipped: " + pending.name + " had not been undone"
				break
			}
			x.operator.pending = nil
			x.settle()
		}
		m := x.nodes[nodes[round%len(nodes)]]
		if !m.Running() {
			continue
		}
		c := &actionCall{x: x, name: s.Action}
		c.expecting, c.stop = context.WithCancel(x.t.Context())
		began := time.Now()
		if err := c.call("action "+c.name, func(ctx context.Context) error { return x.actions[c.name](ctx, m.Try()) }); err != nil {
			why = "its outcome is unknown"
			x.t.addActionError(c.name, err)
			x.t.Logf("explore: %s on %s has an unknown outcome: %v", c.name, m.Name(), err)
		} else {
			hits++
			x.t.Logf("explore: %s on %s done in %v", c.name, m.Name(), time.Since(began).Round(time.Millisecond))
		}
		if round == 0 {
			until()
		}
		x.sleep(time.Duration(s.For))
		own.undo()
		if c.undo() != nil {
			x.operator.pending = c
		}
		x.settle()
	}
	if x.t.scope.Tally.Hit(s.Action, hits); hits == 0 {
		x.t.miss(i, why)
	}
}

// An acting is an action or an undo that is running.
type acting struct{ what, goroutine string }

// call runs a function of the test.
func (c *actionCall) call(what string, f func(context.Context) error) (err error) {
	ctx, cancel := context.WithTimeout(context.WithValue(c.x.ctx, actionKey{}, c), c.x.paced(actionTimeout))
	defer cancel()
	err = fmt.Errorf("%s panicked", what)
	defer c.x.guard(what)
	c.x.t.acting.Store(&acting{what, stack.ID()})
	defer c.x.t.acting.Store(nil)
	// Its errors fail nothing, so a panic on a node must not pass for one.
	return f(unattended.With(ctx, func(err error) { c.x.t.Error(finding.Classify(finding.Violation, err).Text(err.Error())) }))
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
			c.x.t.Logf("explore: undoing %s failed: %v", c.name, err)
			return err
		}
		c.mu.Lock()
		c.undos = slices.Delete(c.undos, last, last+1)
		c.mu.Unlock()
	}
	for _, m := range c.held {
		m.lock()
		if m.Running() && m.PID() == m.expected { // its exit may yet come
			c.x.apply(c.x.t.Context(), fault.Op{Kind: fault.Kill, Nodes: []string{m.Name()}})
		}
		m.holds, m.stale = m.holds-1, m.stale || !m.Running()
		m.unlock()
	}
	c.stop()
	c.waits.Wait()
	return nil
}

// settle restarts the nodes that an action has left down, and starts again what ran on those that it has
// restarted itself.
func (x *executor) settle() {
	var wg sync.WaitGroup
	for _, m := range x.nodes {
		wg.Go(func() {
			m.lock()
			defer m.unlock()
			if x.in.Harm(m.Name()) != fault.Damaged {
				x.restart(m)
			}
			if x.started != nil && m.Running() && m.PID() != m.pid && x.ctx.Err() == nil {
				x.startWhatRan(x.t.Context(), m, false)
			}
		})
	}
	wg.Wait()
}

// finishActions undoes the last action if that has failed during the faults, which have all healed.
func (x *executor) finishActions() {
	c := x.operator.pending
	if c == nil || x.ctx.Err() != nil {
		return
	}
	var err error
	for round := 1; x.ctx.Err() == nil; round++ {
		x.poll(undoTimeout, 10*slowPoll, func() bool {
			err = c.undo()
			return err == nil
		})
		if err == nil || x.ctx.Err() != nil {
			x.settle()
			return
		}
		if state := x.t.scope.Load(undoTimeout); state != load.Starved || round == eventually.MaxRounds {
			f := finding.Finding{Kind: finding.Timeout, Load: state, Signature: "action " + c.name + " cannot be undone"}
			x.t.Error(f.Text(fmt.Sprintf("explore: action %s was not undone within %v after all faults had healed: %v", c.name, time.Duration(round)*undoTimeout, err)))
			x.stop()
		}
	}
}
