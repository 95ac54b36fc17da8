// Package workload runs clients against a cluster while a test injects faults, and checks that the
// system kept its promises. The test supplies only an adapter for the system's client:
//
//	w := workload.Register(t, c, func(n *dist.Node) (workload.RegisterClient, error) { return dial(n.Addr("client")) })
//	nemesis.Run(t, c, nemesis.Options{Rounds: 10, During: w.Await(100)}, nemesis.Halves())
//	w.Check()
//
// [Register] checks linearizability, [Set] durability, [Append] the isolation of transactions, and
// [Queue] the delivery of messages. docs/reference/workloads.md is the manual.
//
// # Adapters
//
// Each client is bound to one node, and has an adapter of its own, whose methods are never called
// concurrently. The dial function is called concurrently: again after it has failed, and for a new
// adapter after errors.
//
// An operation that returns an error may have taken effect, or may yet. If it certainly has not and
// will not, wrap [history.ErrNotDone] in the error, but never around a timeout or a lost connection. An
// adapter must not retry a write. A panic fails the test.
// The test never sees an adapter's errors, so they excuse no crash of a node.
//
// An adapter may have these methods, too. One of such a name with another signature fails the test.
//
//	// State returns how far the node's replica is, and a hash of its data. Replicas must converge.
//	State(ctx context.Context) (applied uint64, hash string, err error)
//	// Close releases the connection.
//	Close() error
package workload
