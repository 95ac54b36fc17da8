package trial

import "github.com/distkit/dist/internal/finding"

// An Exit is the end of one process of a node, or a start that has failed.
type Exit struct {
	Node    string
	Cause   Cause
	Moment  Moment
	Summary string       // one line: "exit status 1: corrupt index"
	Down    finding.Span // until the node was ready again; To is 0 if it never was

	Start    bool // the node had not become ready, so whoever started it got an error
	Panicked bool // it has died of a panic, a fatal error of its runtime, or a signal such as SIGSEGV
	Expected bool // by Node.Wait or explore.ExpectExit
	Deprived bool // it has given up while the steps kept away a node that it needs

	Failure  Failure // what it means unless it is forgiven
	Reported bool    // one of the trial's failures tells of it
}

// A Cause is why a process has ended, or has not become ready.
type Cause string

// The causes.
const (
	Requested       Cause = "requested"        // dist killed it, or it stopped cleanly when asked to
	Injected        Cause = "injected"         // a disk trigger or a failpoint ended it
	DiskFault       Cause = "disk fault"       // it exited after a disk error, or on damaged files
	Damaged         Cause = "damaged"          // it did not start on damaged files
	UncleanStop     Cause = "unclean stop"     // asked to stop, it exited with an error, or had to be killed
	Finished        Cause = "finished"         // a program without ports exited with status 0
	Crashed         Cause = "crashed"          // it exited by itself, with any status
	CrashedStopping Cause = "crashed stopping" // it crashed while it was shutting down
	NotReady        Cause = "not ready"        // its start was given up
	Unstartable     Cause = "unstartable"      // its program does not exist, or cannot be built or executed
)

// A Moment is a part of a trial in which exits are judged alike.
type Moment string

// The moments.
const (
	InSetup    Moment = "setup"    // in a cluster that the trial never got
	InTest     Moment = "test"     // before or after Faults
	InFaults   Moment = "faults"   // which includes actions and their undos
	InTeardown Moment = "teardown" // after the end of the lease, while all nodes are being stopped
)
