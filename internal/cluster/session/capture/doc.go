// Package capture captures a test's log and turns it into events, so that reports can show why
// the test failed. Package testing has no API for this; in a Go release whose internals differ,
// an event says that the log is missing.
package capture
