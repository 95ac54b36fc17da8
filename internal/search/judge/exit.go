package judge

import (
	"github.com/distkit/dist/internal/excuse"
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/search/trial"
)

// Exit returns the excuse for an exit, or else whether it fails its trial. One that dist has brought about
// needs no excuse.
func Exit(e trial.Exit) (because *excuse.Excuse, fails bool) {
	// A program may also panic over an accident, such as a stranger on its port.
	panicked := e.Panicked && e.Failure.Kind == finding.Violation
	switch {
	case e.Reported:
		return nil, true
	case e.Cause == trial.Requested, e.Cause == trial.Injected:
		return nil, false
	case e.Cause == trial.DiskFault:
		return excuse.DiskExit, false
	case e.Cause == trial.Damaged:
		return excuse.DamagedNode, false
	case e.Deprived:
		return excuse.Deprived, false
	case e.Cause == trial.Finished:
		return excuse.Finished, false
	case e.Cause == trial.UncleanStop:
		return excuse.UncleanStop, false

	// The test's own code has got the error, and can judge it. That of an action fails nothing.
	case e.Moment == trial.InTest && e.Start && e.Cause != trial.Unstartable:
		return excuse.ExpectedExit, false
	case panicked:
		return nil, true
	case e.Moment == trial.InSetup: // if the trial got no cluster at all, Require has failed or skipped it
		return excuse.RetriedStart, false
	case e.Cause == trial.CrashedStopping, e.Cause == trial.Unstartable:
		return nil, true
	case e.Moment == trial.InTeardown: // it may have lost a peer that was stopped first
		return excuse.UncleanStop, false
	case e.Start: // a step's own restart is Reported
		return excuse.StartInAction, false
	case e.Expected:
		return excuse.ExpectedExit, false
	}
	return nil, true
}

// failureOf returns the failure of an exit that has no excuse.
func failureOf(e trial.Exit) trial.Failure {
	f := e.Failure
	if e.Moment == trial.InSetup { // no fault has been injected yet
		f.Kind = finding.Unusable
	}
	return f
}

// Decisive reports whether an exit settles that its trial fails, so that nothing is worth waiting for.
func Decisive(e trial.Exit, known finding.Set) bool {
	_, fails := Exit(e)
	return fails && e.Failure.Kind >= finding.Unusable && !known.Has(e.Failure.Identity)
}
