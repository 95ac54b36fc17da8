// Package session is the test side of a test binary: its plans, configuration, manager and
// recording.
//
// A request goes through Check, Resolve and Acquire, or ends in Refuse; a lease ends with Release
// and Finish. The session never sees a testing.TB. It takes and returns data, and package runtime
// logs, skips and fails.
package session
