package supervisor

import (
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/crashlog"
	"github.com/distkit/dist/internal/failure/exit"
	"github.com/distkit/dist/runtime/diagnostics"
)

// An Exit describes the exit of one process, and the verdict on it. It is immutable.
type Exit struct {
	Evidence
	Verdict Verdict
	Reason  string // why it was expected; "" if it was not

	Node    string
	PID     int
	At      time.Time
	LogFile string   // of the node
	Log     []string // its last lines; nil if the verdict is Requested
	History []string // see Traits
}

// Cause returns the panic, the exception or the fatal line that the process has logged. It is "" if
// there is none, or if a signal from outside has ended the process.
func (e *Exit) Cause() string {
	if e.killed() {
		return ""
	}
	return crashlog.Find(e.Log).Message
}

// StoppedByTest is the Evidence.Why of a process on which the test has called Node.Stop.
const StoppedByTest = "stopped by the test"

// Facts returns the facts that the judge can get from the exit alone. The cluster and the test's witness supply the rest.
func (e *Exit) Facts() exit.Facts {
	f := exit.Facts{Cause: exit.Requested}
	switch {
	case e.Verdict == Injected:
		f.Cause = exit.Injected
	case e.Verdict == Tolerated:
		f.Cause = exit.DiskFault
	case e.Verdict == Crashed:
		f.Cause, f.Completed = exit.Crashed, e.Program != "" && e.Status == (diagnostics.Exit{})
	case e.Verdict == CrashedStopping:
		f.Cause = exit.CrashedStopping
	case e.Verdict == Overdue && !e.Shutdown.Discarded: // discarding leaves a node hardly any time
		f.Cause = exit.UncleanStop
		f.IgnoredStop = e.Why == StoppedByTest && e.Program != "" && !e.Shutdown.Interrupted
	case e.Request == StopRequest && e.Status.Code > 0 && !isSignal(e.Status.Code):
		f.Cause = exit.UncleanStop
	}
	return f
}

// isSignal reports whether an exit status is how shells and JVMs report a signal.
func isSignal(status int) bool { return status > 128 && status < 160 }

// Note returns a line for the test's log if the exit was tolerated, and otherwise "".
func (e *Exit) Note() string {
	if e.Verdict != Tolerated {
		return ""
	}
	note := fmt.Sprintf("%s (pid %d) exited after %s, which is tolerated: %v", e.Node, e.PID, e.DiskFault, &e.Status)
	if cause := e.Cause(); cause != "" {
		note += ": " + cause
	}
	return note
}

// A Holder is the test that had a node when its process exited.
type Holder struct {
	Who  string // "TestFailover of example.com/kv"
	Test string // "TestFailover"
}

// Failure describes the exit to a holder that has not asked for it. finished says that the program may be
// done with its work. The result is nil if there is nothing to tell.
func (e *Exit) Failure(h Holder, finished bool) *diagnostics.Failure {
	f := &diagnostics.Failure{Node: e.Node, PID: e.PID, Exit: new(e.Status), Log: e.Log, Details: slices.Clone(e.History)}
	switch {
	case e.Verdict == Crashed:
		f.Phase, f.Code, f.Op = diagnostics.PhaseStop, diagnostics.NodeExitUnnoticed, "trust the result of "+h.Who
		if e.Request == KillRequest {
			f.Details = append(f.Details, "it was already exiting when it was "+e.Why)
		} else if e.Shutdown.Unanswered && e.Status.Code == 0 {
			f.Details = append(f.Details, "dist asked the node to stop, but it exited before all its cleanups had run")
		}
		if e.Status.Cause != "" { // the remedies name the program's section
			f.Name = e.Program
		}
		if finished {
			f.Op = "end " + e.Node + " after " + h.Who
		}
		return f

	case e.Verdict == CrashedStopping && e.Program == "":
		f.Phase, f.Op = diagnostics.PhaseCall, "end "+e.Node+" after "+h.Test
		return f

	case e.Verdict == CrashedStopping:
		f.Phase, f.Op, f.Name, f.Path = diagnostics.PhaseCall, "stop "+e.Node, e.Program, e.LogFile
		f.Details = append(f.Details, "it crashed after it had been sent its stop signal")
		return f

	case e.Verdict == Overdue && e.Program != "" && !e.Shutdown.Interrupted && !e.Shutdown.Discarded:
		f.Phase, f.Code, f.Op, f.Name = diagnostics.PhaseStop, diagnostics.ProgramStop, "stop "+e.Node, e.Program
		f.Exit, f.Limit = nil, e.Shutdown.Grace
		return f
	}
	return nil
}

// A LostError says that a node was gone before it answered.
type LostError struct {
	Node      string
	Op        string
	Reason    string // "killed by the test", if the test itself ended it
	Exit      diagnostics.Exit
	At        time.Time              // when its exit was seen
	Log       []string               // its last lines
	Diagnosis *diagnostics.Diagnosis `cbor:"-"` // nil if the test itself ended it
}

func (e *LostError) Error() string {
	if e.Diagnosis != nil {
		return e.Diagnosis.Error()
	}
	return fmt.Sprintf("%s: the node is gone: %s", e.Op, e.Reason)
}

// Unwrap returns the diagnosis, if there is one.
func (e *LostError) Unwrap() error {
	if e.Diagnosis == nil {
		return nil
	}
	return e.Diagnosis
}

// lostLines is how many lines of a log a LostError has.
const lostLines = 40

// LostBy returns the error of an operation that failed as f says, which must include an exit.
func LostBy(f diagnostics.Failure, d *diagnostics.Diagnosis) *LostError {
	return &LostError{Node: f.Node, Op: f.Op, Exit: *f.Exit, At: time.Now(), Log: f.Log[max(0, len(f.Log)-lostLines):], Diagnosis: d}
}
