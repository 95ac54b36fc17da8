package supervisor

import (
	"cmp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A Verdict says what the exit of a process means.
type Verdict string

// The verdicts. Only the last two can fail a test.
const (
	Requested       Verdict = "requested"        // dist killed the process, or it stopped when asked to
	Overdue         Verdict = "overdue"          // it did not stop in time, and dist killed it
	Injected        Verdict = "injected"         // a disk trigger or a failpoint ended it
	Tolerated       Verdict = "tolerated"        // it exited after a disk error, or on damaged files
	Crashed         Verdict = "crashed"          // it exited by itself, with any status
	CrashedStopping Verdict = "crashed stopping" // it failed while it was shutting down
)

// IsCrash reports whether neither dist nor a fault accounts for the exit.
func (v Verdict) IsCrash() bool { return v == Crashed || v == CrashedStopping }

// A Request is what dist has done to end a process.
type Request int

// The requests.
const (
	NoRequest   Request = iota
	KillRequest         // SIGKILL
	StopRequest         // a graceful shutdown
	QuitRequest         // SIGQUIT, for the stacks of a process that does not respond
)

// A Shutdown is what a Runner has observed while it stopped a process.
type Shutdown struct {
	Signal      string        // the stop signal of a program: "SIGTERM"
	Grace       time.Duration // how long a program had to exit
	Discarded   bool          // the node's data was about to be removed
	Exiting     bool          // it was already exiting when it was asked to
	Unanswered  bool          // the test binary did not confirm that its cleanups had run
	Served      bool          // the test binary ran functions of Serve, which had not failed until then
	Forced      bool          // it had to be killed
	Interrupted bool          // the caller's context ended first, and the caller got that error
}

// Evidence is all that is known about the exit of a process.
type Evidence struct {
	Status  diagnostics.Exit
	Program string // "" for the test binary

	Request  Request
	Why      string   // the reason for the request: "killed by the test"
	Shutdown Shutdown // of a StopRequest

	Trigger   string // how a trigger of its disk has crashed it; "" if none has
	DiskFault string // "its disk had failed"; "" if no fault has touched its files

	Failpoints     []string // the failpoints that the test has set to panic
	FailpointPanic bool     // it died of a failpoint's panic

	StopLog   []string // the last lines that it printed after a StopRequest
	LastPanic string   // the first line of the Go runtime's last crash report, if the status is 2
}

// Classify returns the verdict on an exit, and the reason why the process was expected to exit. The reason is empty if the exit
// was unexpected.
func Classify(e Evidence) (verdict Verdict, reason string) {
	verdict = e.withoutFaults()
	switch {
	case !verdict.IsCrash():
	case e.Trigger != "":
		return Injected, cmp.Or(e.Why, e.Trigger)
	case e.DiskFault != "":
		return Tolerated, cmp.Or(e.Why, "ended after "+e.DiskFault)
	case e.FailpointPanic && e.Request != NoRequest:
		return Injected, e.Why
	case e.FailpointPanic && len(e.Failpoints) > 0:
		return Injected, "ended by failpoint " + strings.Join(e.Failpoints, " or ")
	}
	return verdict, e.Why
}

// withoutFaults returns the verdict if no fault had been injected.
func (e *Evidence) withoutFaults() Verdict {
	switch {
	case e.Request == NoRequest, e.Request == KillRequest && !e.killed():
		return Crashed
	case e.Request != StopRequest:
		return Requested
	case e.Program == "":
		return e.ofStoppedBinary()
	}
	return e.ofStoppedProgram()
}

// ofStoppedBinary relies on the test binary's protocol: it answers the request, and exits with 0.
func (e *Evidence) ofStoppedBinary() Verdict {
	switch {
	case e.Shutdown.Forced:
		return Overdue
	case e.Shutdown.Served && e.endedLikeMain():
		return Requested
	case e.Status.Code > 0:
		return CrashedStopping
	case e.Status.Signal != "", e.Shutdown.Unanswered:
		return Crashed
	}
	return Requested
}

// endedLikeMain reports whether the exit status is typical of a main function that is being stopped: a SIGTERM handler exits or
// raises the signal again, or log.Fatal(http.Serve(…)) fails on the listener that dist has closed.
func (e *Evidence) endedLikeMain() bool {
	if e.Status.Signal != "" {
		return e.Status.Signal == syscall.SIGTERM.String()
	}
	if e.Status.Code == 1 { // if the node answered, status 1 means a failure of dist.T
		return e.Shutdown.Unanswered
	}
	return slices.Contains([]int{0, 128 + int(syscall.SIGINT), 128 + int(syscall.SIGTERM)}, e.Status.Code)
}

// ofStoppedProgram does not judge by the exit status alone: many correct servers exit with 1 or 143.
func (e *Evidence) ofStoppedProgram() Verdict {
	s := e.Shutdown
	switch {
	case s.Interrupted:
		return Overdue
	case s.Exiting, e.killed() && !s.Forced && s.Signal != "SIGKILL":
		return Crashed
	case e.aborted():
		return CrashedStopping
	case s.Forced:
		return Overdue
	}
	return Requested
}

func (e *Evidence) killed() bool { return e.Status.Signal == syscall.SIGKILL.String() }

// parseAbort is [stack.ParsePanic], without the reports of signals that the process has not caused.
func parseAbort(line string) (stack.Panic, bool) {
	p, ok := stack.ParsePanic(line)
	_, fatal := stack.FaultSignals[p.Signal]
	return p, ok && (p.Kind != stack.FatalSignal || fatal)
}

// panicReport finds the report that the Go and Rust runtimes print before they abort a process. signal is the signal that the
// report names, if any.
func panicReport(log []string) (signal string, found bool) {
	for i, line := range log {
		if p, ok := parseAbort(line); ok && isRuntimeTrace(log[i:]) {
			return p.Signal, true
		}
		if strings.HasPrefix(line, "thread 'main'") && strings.Contains(line, " panicked at ") {
			return "", true
		}
	}
	return "", false
}

// isRuntimeTrace reports whether a log has a goroutine, and the program has not printed the first one itself.
func isRuntimeTrace(log []string) bool {
	i := slices.IndexFunc(log, stack.IsHeader)
	if i < 0 {
		return false
	}
	g, _ := stack.Read(log[i:])
	return !g.IsSelfReported()
}

// aborted reports whether a program has died of a panic, or of a fatal signal other than its stop signal.
func (e *Evidence) aborted() bool {
	stop := e.Shutdown.Signal
	for name, sig := range stack.FaultSignals {
		if e.Status.Signal == sig.String() || e.Status.Code == 128+int(sig) { // the latter from a shell
			return name != stop
		}
	}
	if e.Status.Code == 0 {
		return false
	}
	if signal, found := panicReport(e.StopLog); found {
		return stop == "" || signal != stop
	}
	// The report may have begun before the signal, or be longer than the log's tail.
	p, found := parseAbort(e.LastPanic)
	return found && e.Status.Code == 2 && stop != "SIGQUIT" && (stop == "" || p.Signal != stop)
}
