package search

import (
	"slices"

	"github.com/distkit/dist/internal/failure/evidence"
)

// thoroughEvery is how many trials there are for each that runs the slow checks.
const thoroughEvery = 8

// isBrief returns trial.Spec.Brief. The first trial of a series is thorough, so that a plain go test and a rerun with
// DIST_SEED are. For the others the seed decides, so that every try of a saved plan is thorough if a later trial has found it.
func isBrief(first bool, seed uint64) bool { return !first && seed%thoroughEvery != 0 }

// seeksSlowCheck reports whether a missing item may be one that a brief trial does not wait for.
func (t *Tally) seeksSlowCheck() bool {
	return slices.ContainsFunc(t.sought(), func(i evidence.Item) bool { return i.Kind == evidence.Lease.Name || i.Kind == evidence.Request.Name })
}
