// Package recovered finds the panics that net/http has recovered on a node. The process survives them, and a client's
// retry hides them, so they show only in the node's log.
package recovered

import (
	"errors"
	"slices"

	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/internal/failure/crashlog"
	"github.com/distkit/dist/internal/failure/exit"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sys/private"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A Panic is a panic of an HTTP handler.
type Panic struct {
	Facts exit.Facts // for the judge
	cause crashlog.Cause
}

// Find returns the distinct panics between two byte offsets of a log file.
func Find(file string, from, to int64) (all []Panic) {
	for _, c := range crashlog.HandlerPanics(file, from, to) {
		defect := crashlog.IsRuntimeError(c.Message) || misuse.Raised(c.Calls)
		all = append(all, Panic{exit.Facts{Cause: exit.Crashed, Recovered: true, Defect: defect}, c})
	}
	return all
}

// maxCalls is how much of the stack a diagnosis keeps.
const maxCalls = 8

// Diagnose explains a panic on a node to the user of a test.
func (p Panic) Diagnose(node, test string) *diagnostics.Diagnosis {
	calls := slices.Clip(p.cause.Calls[:min(len(p.cause.Calls), maxCalls)])
	f := diagnostics.Failure{
		Phase: diagnostics.PhaseCall, Code: diagnostics.NodeHandlerPanic, Op: "trust the result of " + test,
		Node: node, Err: errors.New(diagnostics.Printable(p.cause.Message)),
	}
	if misuse.Raised(calls) {
		f.Err = misuse.Mark(f.Err)
	}
	for _, call := range calls {
		if !call.IsOwn() {
			f.Details = append(f.Details, diagnostics.Printable("in "+stack.ShortName(call.Function)+" at "+call.Position()))
		}
	}
	d := diagnostics.Diagnose(f)
	private.Set(d, blame.Assessment{Origin: blame.Origin{Message: p.cause.Message, Calls: calls}})
	return d
}
