// Package search decides which trials to run, and gives a verdict on the whole series.
//
// A [Strategy] proposes specs and observes outcomes. The [Searcher] runs them, as many at once as the machine can
// handle, and accumulates their results in a [Tally], which gives the verdict.
//
// This package knows a test only as a [trial.Runner]. It imports neither testing nor dist, so a simulated
// system in fake time can stand in for real processes.
//
// The packages below this one implement the rest of a search:
//
//	trial, faultplan      a trial's spec, result and plan of faults, as plain data
//	harness, execute      run one trial in the test's process, and the steps of its plan
//	judge                 derives a trial's verdict from its result
//	shrink                reduces a failing plan to the steps that matter
//	corpus, replay        load and save plans in testdata, and read a trial's artifacts to rerun it
//	shard                 the result of a search on one machine, and the merging of such results
//	simulated             a simulated system, for the tests of strategies and of the shrinker
package search
