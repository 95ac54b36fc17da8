package search

// thoroughEvery is how many trials there are for each that runs the slow checks.
const thoroughEvery = 8

// isBrief returns trial.Spec.Brief. The first trial of a series is thorough, so that a plain go test and a rerun with
// DIST_SEED are. For the others the seed decides, so that every try of a saved plan is thorough if a later trial has found it.
func isBrief(first bool, seed uint64) bool { return !first && seed%thoroughEvery != 0 }
