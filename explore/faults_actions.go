package explore

import (
	"context"
	"fmt"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/search/execute"
	"github.com/distkit/dist/internal/search/faultplan"
)

// Action adds an operator's action to the search, such as compacting a log, transferring leadership, or
// upgrading a node. It is a step like any fault: it targets a random node, overlaps with faults and
// preemptions, and is saved, shrunk and counted. [Only] does not exclude actions.
//
// The name is one word. The names of some basic faults, such as "kill" and "pause", are reserved; later releases
// will not reserve more. If an action has the name of another kind of fault, such as "move", that name selects the
// action in [Only] and [Also], and the fault in [Without], and the summary counts the action as "action move".
//
// f receives the node as [dist.Node.Try] returns it, and a context that expires after ten seconds, or later
// if the system is slow. An error means that the outcome is unknown: it does not fail the trial, and the
// step does not count as a hit. The search's summary counts such errors, and shows the last one. Actions
// run one at a time. Two things still fail the trial: the panic of a node, even while f is starting it, and
// restarting a node as a program that does not exist or does not build.
//
// An action that has not succeeded yet is tried on each node once a trial's faults have healed. If it never
// succeeds, the search fails.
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
	if err := execute.Undo(ctx, f); err != nil {
		misuse.Panic("explore.Undo: " + err.Error())
	}
}

// ExpectExit declares that an [Action] may make the current process of n exit, as removing a member does.
// ctx is the context of that action. The exit then does not fail the trial, unless it is a panic. The search
// does not restart the node until the action has ended and its [Undo], if any, has run; if the process is
// still running then, it is killed and restarted. ExpectExit panics if ctx does not come from an action.
func ExpectExit(ctx context.Context, n *dist.Node) {
	if err := execute.ExpectExit(ctx, n.Name()); err != nil {
		misuse.Panic("explore.ExpectExit: " + err.Error())
	}
}
