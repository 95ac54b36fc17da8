// Package clients drives the clients of a test. It knows no workload by name.
//
// A [Driver] owns what all workloads have in common: dialing, deadlines, pacing, the wait for the first write,
// healing, liveness and the final read. A [Workload] adds a generator and a checker.
//
// Package history leaves the timing of its clients to the test, and shares the [Recorder], which counts
// the evidence for a pass, and [Panicked].
package clients
