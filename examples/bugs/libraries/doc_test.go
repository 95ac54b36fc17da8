// Package libraries sweeps released drivers, job queues, locks and migrators with explore.Exchanges.
// A test passes if it finds what examples/bugs/README.md lists, and its control finds nothing.
// The subtests named "directed" confirm a finding without a sweep.
//
// The module is outside the workspace, which would otherwise select its versions. With PostgreSQL's
// commands and redis-server in PATH, run:
//
//	GOWORK=off go test -C examples/bugs/libraries -v -timeout=20m
package libraries

//go:generate go tool distgen
