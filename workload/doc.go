// Package workload runs clients against a cluster while a test injects faults, and checks that the
// system kept its guarantees. The test supplies only an adapter for the system's client:
//
//	w := workload.Register(t, c, func(n *dist.Node) (workload.RegisterClient, error) { return dial(n.Addr("client")) })
//	nemesis.Run(t, c, nemesis.Options{Rounds: 10, During: w.Await(100)}, nemesis.Halves())
//	w.Check()
//
// [Register] checks linearizability, [Set] durability, [Append] transaction isolation, [Queue]
// message delivery, [Stream] watches and change feeds, and [Lock] locks and leases. [Custom] runs a
// workload of your own. docs/reference/workloads.md is the manual.
//
// # Adapters
//
// Each client is bound to one node and has its own adapter, whose methods are never called
// concurrently. The dial function is called concurrently. It is retried if it fails, and called
// again to replace an adapter after errors.
//
// An error means that the outcome is unknown. If the operation has definitely not taken effect and
// never will, wrap [history.ErrNotDone], but never around a timeout or a lost connection. An
// adapter must not retry a write. A panic fails the test. So does a node crash, even if the adapter
// returned an error for it.
//
// An adapter may also implement these methods. The test fails if one has the wrong signature.
//
//	// State returns the replica's position and a hash of its data. Replicas must converge.
//	State(ctx context.Context) (applied uint64, hash string, err error)
//	// Close releases the connection.
//	Close() error
package workload
