// Package testinfo finds out what package testing does not expose about a test: its top-level
// test, whether it is parallel, whether it is panicking. It only reads from a testing.TB.
package testinfo
