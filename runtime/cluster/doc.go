// Package cluster leases clusters of nodes: to the tests of its own process by a [Keeper], and to
// those of others by a [Server] and a [Client].
//
// It is a facade over dist's internal core, for programs that were written against earlier
// releases. It keeps working, and gains nothing new.
//
// Deprecated: Use [github.com/distkit/dist.Require] in tests, and distkit up to keep a cluster running.
package cluster
