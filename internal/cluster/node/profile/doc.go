// Package profile profiles this process: for the length of a lease if go test was given profiling
// flags, or on request.
package profile
