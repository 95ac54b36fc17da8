// Package errkey tags an error with a key for its cause. The key crosses the control channel, so
// the test side can group the errors of several nodes without parsing their text.
package errkey
