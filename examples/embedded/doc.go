// Package embedded tests the store of examples/raft with a harness of objects, as hashicorp/raft's own tests have one. The servers are
// embedded nodes, so the tests can partition and crash them, and search for bugs.
package embedded
