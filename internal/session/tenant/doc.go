// Package tenant describes a test that has a cluster, as plain data without its testing.TB. It is
// what the session, the recording and the inspector know of a test.
package tenant
