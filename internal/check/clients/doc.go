// Package clients runs the clients of a workload. It contains no code for any specific workload.
//
// A [Driver] implements the parts that all workloads share: dialing, deadlines, pacing, the wait for the first
// write, healing, liveness and the final read. A [Workload] adds a generator and a checker.
//
// Package history leaves the timing of its clients to the test, so it does not use a Driver. It shares the
// [Recorder], which counts the evidence that a pass requires.
package clients
