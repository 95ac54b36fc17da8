// Package trial connects a trial of explore.Run with the packages below it. The runtime learns here
// which test a trial belongs to, and its seed and deadline. Workloads count their operations here, and
// checkers and the runtime say what a failure means, so that nobody has to parse messages.
//
// A running trial is found by the name of its testing.TB, which survives any wrapping of that. Require
// looks it up once; from there the request, the lease and the cluster carry it.
package trial
