// Package verifier runs a node function on one crash state, in a new process of the test binary.
//
// The process has a mount namespace of its own, in which the state is mounted over the node's
// directory, so that any number of verifiers see their states at the same path. It speaks the
// protocol of a node, but belongs to no cluster: that saves a second exec and all bookkeeping for
// each state. Where fusermount3 has mounted the node's disk there are no namespaces, and the link
// of package fusermount directs each process to its state.
//
// A process that is to be recorded gets its state as a simulated disk, which is mounted in the same places.
//
// The kernel kills the verifier's process group when the test process exits. A process that leaves
// the group still has the node's environment, so it is killed with the node.
package verifier
