// Package cluster leases clusters of nodes: to the tests of its own process by a [Keeper], and to the tests of
// other processes by a [Server] and a [Client].
//
// It is a facade over dist's internal core, for programs that were written against earlier releases. It keeps
// working, but gets no new features.
//
// Deprecated: Use [github.com/distkit/dist.Require] in tests, and distkit up to keep a cluster running.
package cluster
