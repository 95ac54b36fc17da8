package harness

import (
	"cmp"
	"context"
	"errors"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/internal/failure/crashlog"
	"github.com/distkit/dist/internal/failure/exit"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/runtime/diagnostics"
)

// This file translates what the cluster knows of an exit into a trial.Exit.

// panicRemedy replaces the remedies of an unnoticed exit, which say to expect it, if the node has panicked.
const panicRemedy = "fix the crash, or mark its plan as known: in a trial, neither Node.Wait nor ExpectExit excuses a panic"

func newRecord(end lease.Ending) *record {
	e := &record{Exit: trial.Exit{Facts: end.Facts, Node: end.Node}, cluster: end.Cluster, raced: end.Raced}
	finished := exit.Trial.Finished(e.Facts)
	e.final = e.Cause != exit.Crashed || finished || end.Exit.Request != supervisor.NoRequest
	if d := end.Diagnose(finished); d != nil {
		e.Panicked = end.Exit != nil && blame.Of(d) == blame.Crash
		if e.Panicked && d.Code == diagnostics.NodeExitUnnoticed {
			d.Remedies = []string{panicRemedy}
		}
		e.explain(d)
	}
	if end.Exit != nil {
		e.Summary = summarize(end.Exit)
	}
	return e
}

func summarize(e *supervisor.Exit) string {
	if e.Verdict == supervisor.Overdue {
		return "killed, because it did not exit in time"
	}
	if cause := cmp.Or(e.Cause(), crashlog.Find(e.StopLog).Message); cause != "" {
		return trial.Text(e.Status.String() + ": " + cause)
	}
	return e.Status.String()
}

// explain sets the failure that the exit causes unless it is excused.
func (e *record) explain(err error) {
	f := finding.Classify(finding.Unusable, err)
	e.diagnosis, e.Failure = f.Diagnosis, trial.NewFailure(f, err.Error())
	// A program may also panic because of an accident, such as another process on its port.
	e.Panicked = e.Panicked && f.Kind == finding.Violation
	if e.Cause == exit.NotReady {
		e.Summary = excerpt.FirstLine(cmp.Or(e.Failure.Cause, e.Failure.Text))
	}
}

// failedToStart adds the error of the op that started the node. gaveUp is the error of the op's context.
func (e *record) failedToStart(err error, damaged bool, gaveUp error) {
	begun := e.Start // the op has got past the build
	e.Start, e.final = true, true
	if e.Cause == exit.Requested { // its served function did not listen in time
		e.Cause = exit.NotReady
	}
	if errors.Is(err, fault.ErrExcused) {
		if damaged && e.Cause != exit.Injected {
			e.Cause = exit.Damaged
		}
		return
	}
	e.explain(err)
	// Not every start error wraps the context's error.
	interrupted := gaveUp != nil && (errors.Is(err, gaveUp) || begun)
	switch {
	case e.Cause != exit.NotReady:
	case interrupted && gaveUp == context.Canceled:
		e.Cause = exit.Requested
	case !interrupted && !e.mayPass():
		e.Cause, e.Failure.Kind = exit.Unstartable, finding.Unusable
	}
}

// mayPass reports whether faults or the machine may explain a start that failed without an exit.
func (e *record) mayPass() bool {
	initFailed := e.diagnosis != nil && e.diagnosis.Code == diagnostics.ProgramInit // it may need other nodes
	return e.Failure.Kind == finding.Timeout || e.Failure.Kind == finding.Accident || initFailed
}
