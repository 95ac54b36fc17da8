package program

import (
	"context"
	"errors"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/runtime/diagnostics"
)

// An overdue is a context.DeadlineExceeded that says which step was slow.
type overdue string

func (o overdue) Error() string { return string(o) }
func (overdue) Unwrap() error   { return context.DeadlineExceeded }

// slow returns the cause of a timeout while the engine was doing something, such as "starting".
func (s *Spec) slow(doing string) overdue {
	who := "the machine"
	switch {
	case s.Program.Image != "":
		who = "the daemon"
	case s.Away != nil:
		who = "the pod"
	}
	return overdue(who + " was slow: the time ran out while it was " + doing + " " + s.node().Name)
}

// timedOut gives the bare error of an expired context a cause, and returns other errors unchanged. Without the cause, callers
// could not tell which step was slow.
func (s *Spec) timedOut(err error, cause overdue, log ...string) error {
	if _, told := errors.AsType[*engine.Error](err); told || !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return &engine.Error{Failure: diagnostics.Failure{
		Phase: diagnostics.PhasePrepare, Code: diagnostics.TimeStart, Op: "start " + s.node().Name,
		Node: s.node().Name, Name: s.Program.Name, Image: s.Program.Image, Err: cause, Log: log,
	}}
}
