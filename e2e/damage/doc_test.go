// Package damage tests damaged files and Node.Replace, by hand, by schedules and under workloads, on a
// small server that can react to damage in each of the ways that real ones do.
package damage

//go:generate go run github.com/distkit/dist/cmd/distgen
