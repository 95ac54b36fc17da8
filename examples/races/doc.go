// Package races has the usual races between two requests on PostgreSQL, MariaDB and Redis, and their usual fixes.
// explore.Interleavings finds each anomaly at exactly the isolation levels at which the server allows it.
// Each is swept on nodes, and with explore.InProcess both as two replicas and as one process with one handle.
//
//	go test -v ./examples/races -args -sweep
package races

//go:generate go tool distgen
