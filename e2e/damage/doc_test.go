// Package damage tests damaged files and Node.Replace: directly, with schedules and under workloads. It uses a small server
// that can react to damage in each of the ways that real servers do.
package damage

//go:generate go run github.com/distkit/dist/cmd/distgen
