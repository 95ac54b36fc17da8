// Package search decides which trials to run, and gives a verdict on the whole series.
//
// A [Strategy] proposes specs and observes outcomes. The [Searcher] runs them, as many at once as the machine can
// handle, and accumulates their results in a [Tally], which gives the verdict.
//
// This package knows a test only as a [trial.Runner]. It imports neither testing nor dist, so a simulated
// system in fake time can stand in for real processes.
package search
