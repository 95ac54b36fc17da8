// Package eventually retries a function with assertions until it passes. It works with any
// testing.TB, in a test or on a node.
package eventually
