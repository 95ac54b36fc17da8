// Package tenant describes a test that has a cluster, as plain data without its testing.TB. The
// session, the recording and the inspector see a test only in this form.
package tenant
