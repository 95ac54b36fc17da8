// Package forecast predicts, from the plans and go test's flags, how many nodes the remaining
// tests will need. That sizes the warm pool.
package forecast
