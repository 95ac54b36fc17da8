package exit

import "github.com/distkit/dist/internal/failure/excuse"

// Rules are what differs between the kinds of test.
type Rules struct {
	JobsMayFinish bool // a program without ports may exit with status 0
	WaitExcuses   bool // the test accepts an exit by waiting for it
	PanicsFail    bool // a panic fails the test even if it was expected, or came during setup or teardown
	OutagesExcuse bool // a node may give up when it loses a dependency
}

// The rules of each kind of test. docs/reference/tests.md#exits describes them to users.
var (
	// Scripted tests have a script, so they can ask for any exit.
	Ordinary = Rules{JobsMayFinish: true, WaitExcuses: true}
	// Trial is for explore.Run, whose faults are random, so that a test cannot know why an awaited node has panicked.
	Trial = Rules{JobsMayFinish: true, WaitExcuses: true, PanicsFail: true, OutagesExcuse: true}
	// Sweep is for explore.Exchanges, which needs every node of its group to keep running.
	Sweep = Rules{PanicsFail: true, OutagesExcuse: true}
)

// A Verdict is the judgment on an exit. It is zero for an exit that dist has caused, which needs no excuse.
type Verdict struct {
	Fails  bool
	Excuse *excuse.Excuse // why the exit is forgiven; nil if it fails
}

// Judge returns the verdict on an exit. The first case that applies decides.
func (r Rules) Judge(f Facts) Verdict {
	switch {
	case f.Reported:
		return Verdict{Fails: true}
	case f.Cause == Requested, f.Cause == Injected:
		return Verdict{}
	case f.Recovered && !f.Defect: // a handler may panic to abort its response
		return Verdict{}
	case f.Cause == DiskFault:
		return Verdict{Excuse: excuse.DiskExit}
	case f.Cause == Damaged:
		return Verdict{Excuse: excuse.DamagedNode}
	case f.Recovered:
		return Verdict{Fails: true}
	case r.Deprived(f):
		return Verdict{Excuse: excuse.Deprived}
	case r.Finished(f):
		return Verdict{Excuse: excuse.Finished}
	case f.IgnoredStop && f.Moment == InTest: // during faults, a shutdown may wait for a peer
		return Verdict{Fails: true}
	case f.Cause == UncleanStop:
		return Verdict{Excuse: excuse.UncleanStop}

	// The test's own code has got the error, and can judge it. The error of an action fails nothing.
	case f.Moment == InTest && f.Start && f.Cause != Unstartable:
		return Verdict{Excuse: excuse.ExpectedExit}
	case f.Panicked && r.PanicsFail:
		return Verdict{Fails: true}
	case f.Moment == InSetup: // if the test got no cluster at all, Require has failed or skipped it
		return Verdict{Excuse: excuse.RetriedStart}
	case f.Cause == CrashedStopping, f.Cause == Unstartable:
		return Verdict{Fails: true}
	case f.Moment == InTeardown: // it may have lost a peer that was stopped first
		return Verdict{Excuse: excuse.UncleanStop}
	case f.Start: // a step's own restart is Reported
		return Verdict{Excuse: excuse.StartInAction}
	case r.Expected(f):
		return Verdict{Excuse: excuse.ExpectedExit}
	}
	return Verdict{Fails: true}
}

// Finished reports whether a program has exited because its work is done.
func (r Rules) Finished(f Facts) bool {
	return f.Completed && !f.HasPorts && r.JobsMayFinish
}

// Expected reports whether the test has asked for the exit. It cannot have meant to crash a node that others use. Getting an error
// is not enough, since a test that expects one would pass whatever the node had died of.
func (r Rules) Expected(f Facts) bool {
	return f.Awaited && r.WaitExcuses && !f.Shared
}

// Deprived reports whether the loss of a dependency explains the exit. If the node gives up after the outage, or
// may simply have finished, its last words have to blame a connection.
func (r Rules) Deprived(f Facts) bool {
	gaveUp := f.Cause == Crashed || f.Cause == NotReady
	outageApplies := r.OutagesExcuse && f.Outage != NoOutage
	if !outageApplies || !gaveUp || f.Defect {
		return false
	}
	failedDuringOutage := f.Outage == CurrentOutage && !r.Finished(f)
	return f.Disconnected || failedDuringOutage
}
