// Package session is the test side of a test binary: its plans, configuration, manager and
// recording.
//
// A request goes through Check, Resolve and Acquire, or ends in Refuse; a lease ends with Release
// and Finish. The session never sees a testing.TB. It takes and returns data, and package testlease
// logs, skips and fails.
//
// The packages below this one hold the rest of the test side:
//
//	testlease             Require and the end of a lease, on a testing.TB
//	bootstrap, tenant     what a test's directive asks for, and a test that has a cluster, as plain data
//	scope                 the state of one test or trial
//	call                  calls a function on one node or several
//	recording, capture    record the events and artifacts of a run, including the test's log
//	account, unused       tell a test what it has not covered, and which variables had no effect
//	deadlock              finds barriers that can never open
//	eventually, protect   retry a test's function until it passes, and turn its panic or Fatal into an error
//	simulation            which tests ask to be simulated
package session
