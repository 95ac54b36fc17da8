// Package addresses compares what the function via of explore.InProcess makes of an address with what pgx, lib/pq, MySQL's driver
// and go-redis make of it. The addresses are generated and parsed, and never dialed or resolved.
//
//	go test ./examples/ownserver/addresses -args -seed=2 -addresses=20000
//
// It is apart from its parent because via behaves differently in a binary that has lib/pq.
package addresses
