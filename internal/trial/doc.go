// Package trial connects a trial of explore.Run with the packages below it. The runtime learns here
// which test a trial belongs to, and its seed and deadline. Workloads count their operations here, and
// checkers and the runtime say what a failure means, so that nobody has to parse messages.
//
// A running trial is found by its name, which is that of its testing.TB and of its lease.
package trial
