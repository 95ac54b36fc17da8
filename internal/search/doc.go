// Package search decides which trials to run, and what a series of them has shown.
//
// A [Strategy] proposes specs and observes outcomes. The [Searcher] runs them, as many at once as the
// machine takes, and adds them up in a [Tally], which has the verdict on the whole series.
//
// The package knows a test only as a [trial.Runner]. It imports neither testing nor dist, so a simulated
// system in fake time can stand in for real processes.
package search
