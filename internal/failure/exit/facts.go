// Package exit decides whether the exit of a node fails a test.
//
// The caller collects [Facts], and [Rules.Judge] turns them into a [Verdict]. Scripted tests, trials and sweeps
// differ only in their [Rules]. Nothing here touches a process, a file or the clock.
package exit

// Facts describe the exit of one process of a node, or a start that has failed.
type Facts struct {
	Cause  Cause
	Moment Moment
	Start  bool // the node had not become ready, so the code that started it got an error

	Recovered bool // it has not exited: net/http has recovered its panic
	Completed bool // it ran a program, which exited by itself with status 0
	HasPorts  bool // its group declares ports
	Panicked  bool // it died of a panic, a fatal error of its runtime, or a signal such as SIGSEGV

	IgnoredStop bool // the test called Node.Stop, and the program had to be killed after its grace period

	Awaited  bool // the test called Node.Wait or explore.ExpectExit in time
	Shared   bool // other tests may be using the node
	Reported bool // the test has already failed for it

	Outage       Outage
	Disconnected bool // its last words are a network error
	Defect       bool // it died of a runtime error, a fatal signal or a data race, unlike log.Fatal or panic(err)
}

// A Cause is why a process has exited, or has not become ready.
type Cause string

// The causes.
const (
	Requested       Cause = "requested"        // dist killed it, or it stopped cleanly when asked to
	Injected        Cause = "injected"         // a disk trigger or a failpoint ended it
	DiskFault       Cause = "disk fault"       // it exited after a disk error, or on damaged files
	Damaged         Cause = "damaged"          // it did not start on damaged files
	UncleanStop     Cause = "unclean stop"     // asked to stop, it exited with an error, or had to be killed
	Crashed         Cause = "crashed"          // it exited by itself, with any status
	CrashedStopping Cause = "crashed stopping" // it crashed while it was shutting down
	NotReady        Cause = "not ready"        // its start was given up
	Unstartable     Cause = "unstartable"      // its program does not exist, or cannot be built or executed
)

// A Moment is a part of a test in which exits are judged alike.
type Moment string

// The moments.
const (
	InSetup    Moment = "setup"    // in a cluster that the test never got
	InTest     Moment = "test"     // during the lease, outside the Faults of a trial
	InFaults   Moment = "faults"   // during Faults, which includes actions and their undos
	InTeardown Moment = "teardown" // after the lease, while the cluster stops its nodes
)

// An Outage says when injected faults last kept a process from a node that it depends on.
type Outage int

// The outages, from the one that explains least.
const (
	NoOutage      Outage = iota
	EarlierOutage        // one had ended before the exit
	CurrentOutage        // one was in progress, or had only just ended
)
