package judge

import (
	"github.com/distkit/dist/internal/failure/exit"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/trial"
)

// failureOf returns the failure of an exit that has no excuse.
func failureOf(e trial.Exit) trial.Failure {
	f := e.Failure
	if e.Moment == exit.InSetup { // no fault has been injected yet
		f.Kind = finding.Unusable
	}
	return f
}

// Decisive reports whether an exit settles that its trial fails, so that nothing is worth waiting for.
func Decisive(e trial.Exit, known finding.Set) bool {
	return e.Verdict().Fails && e.Failure.Kind >= finding.Unusable && !known.Has(e.Failure.Identity)
}
