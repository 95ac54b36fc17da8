package harness

import (
	"cmp"
	"context"
	"errors"

	"github.com/distkit/dist/internal/blame"
	"github.com/distkit/dist/internal/core/lease"
	"github.com/distkit/dist/internal/core/supervisor"
	"github.com/distkit/dist/internal/crashlog"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/runtime/diagnostics"
)

// This file translates what the cluster knows of an exit into a trial.Exit.

func newExit(end lease.Ending) *exit {
	e := &exit{Exit: trial.Exit{Node: end.Node, Cause: causeOf(end), Start: end.Start}, cluster: end.Cluster, raced: end.Raced}
	e.final = e.Cause != trial.Crashed || end.Exit.Request != supervisor.NoRequest
	if d := end.Diagnosis; d != nil {
		e.Panicked = end.Exit != nil && blame.Of(d) == blame.Crash
		if e.Panicked && d.Code == diagnostics.NodeExitUnnoticed { // whose remedy is to expect the exit
			d.Remedies = []string{"fix the crash, or mark its plan as known: in a trial, neither Node.Wait nor ExpectExit excuses a panic"}
		}
		e.explain(d)
	}
	if end.Exit != nil {
		e.Summary = summarize(end.Exit)
	}
	return e
}

func causeOf(end lease.Ending) trial.Cause {
	e := end.Exit
	switch {
	case e == nil:
		return trial.NotReady
	case end.Finished:
		return trial.Finished
	case e.Verdict == supervisor.Injected:
		return trial.Injected
	case e.Verdict == supervisor.Tolerated:
		return trial.DiskFault
	case e.Verdict == supervisor.Crashed:
		return trial.Crashed
	case e.Verdict == supervisor.CrashedStopping:
		return trial.CrashedStopping
	case e.Verdict == supervisor.Overdue && !e.Shutdown.Discarded: // which leaves a node hardly any time
		return trial.UncleanStop
	case e.Request == supervisor.StopRequest && e.Status.Code > 0 && !isSignal(e.Status.Code):
		return trial.UncleanStop
	}
	return trial.Requested
}

// isSignal reports whether an exit status is how shells and JVMs report a signal.
func isSignal(status int) bool { return status > 128 && status < 160 }

func summarize(e *supervisor.Exit) string {
	if e.Verdict == supervisor.Overdue {
		return "killed, because it did not exit in time"
	}
	if cause := cmp.Or(e.Cause(), crashlog.Find(e.StopLog).Message); cause != "" {
		return trial.Text(e.Status.String() + ": " + cause)
	}
	return e.Status.String()
}

// explain says what the exit means unless it is forgiven.
func (e *exit) explain(err error) {
	f := finding.Classify(finding.Unusable, err)
	e.diagnosis, e.Failure = f.Diagnosis, trial.NewFailure(f, err.Error())
	if e.Cause == trial.NotReady {
		e.Summary = excerpt.FirstLine(cmp.Or(e.Failure.Cause, e.Failure.Text))
	}
}

// failedToStart adds the error of the op that has started the node. gaveUp is that of its context.
func (e *exit) failedToStart(err error, damaged bool, gaveUp error) {
	begun := e.Start // the op has got past the build
	e.Start, e.final = true, true
	if e.Cause == trial.Requested { // its served function did not listen in time
		e.Cause = trial.NotReady
	}
	if errors.Is(err, fault.ErrExcused) {
		if damaged && e.Cause != trial.Injected {
			e.Cause = trial.Damaged
		}
		return
	}
	e.explain(err)
	// Not every error of a start wraps that of its context.
	interrupted := gaveUp != nil && (errors.Is(err, gaveUp) || begun)
	switch {
	case e.Cause != trial.NotReady:
	case interrupted && gaveUp == context.Canceled:
		e.Cause = trial.Requested
	case !interrupted && !e.mayPass():
		e.Cause, e.Failure.Kind = trial.Unstartable, finding.Unusable
	}
}

// mayPass reports whether faults or the machine may be why a start has failed without an exit.
func (e *exit) mayPass() bool {
	return e.Failure.Kind == finding.Timeout || e.Failure.Kind == finding.Accident ||
		e.diagnosis != nil && e.diagnosis.Code == diagnostics.ProgramInit // which may need other nodes
}
