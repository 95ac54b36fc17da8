// Package history records the operations of concurrent clients, and checks the resulting history
// against a model that the test supplies. For a key-value store, a set, transactions or a queue,
// start with [github.com/distkit/dist/workload], which supplies the clients and the model.
//
//	h := history.New[op, string](t)
//	h.Clients(6, func(ctx context.Context, c *history.Client[op, string]) {
//		in := op{kind: "put", key: "k", value: fmt.Sprint(c.ID, "/", c.N)}
//		c.Write(in, func() (string, error) { return "", store.Put(ctx, in.key, in.value) })
//	})
//	nemesis.Run(t, cluster, nemesis.Options{Rounds: 10, During: h.Await(30)}, nemesis.Kill(nemesis.Any))
//	history.Linearizable(h, func(in op) string { return in.key }, func(value string, in op) (string, string) {
//		if in.kind == "put" {
//			return in.value, ""
//		}
//		return value, value
//	})
//
// [Linearizable] checks linearizability (Herlihy and Wing, 1990) with
// [github.com/anishathalye/porcupine]. [Kept] checks durability, [InOrder] monotonicity and
// [Agree] convergence; those three need no search.
//
// A check that runs out of time or memory, or has nothing to check, fails the test with "not
// checked". If an overloaded machine explains that, the test is skipped. A check that passes logs what it checked.
//
// docs/more-tools.md has another example.
package history
