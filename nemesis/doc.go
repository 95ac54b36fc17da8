// Package nemesis injects faults into a test's cluster, in rounds.
//
//	err := nemesis.Run(t, c, nemesis.Options{
//		Rounds: 10,
//		During: func(ctx context.Context) error { return progress(ctx, 30) },
//	},
//		nemesis.Kill(nemesis.Any),
//		nemesis.Pause(nemesis.Minority),
//		nemesis.Restart(nemesis.Who(leader)),
//		nemesis.Together(nemesis.Kill(nemesis.Any), nemesis.Pause(nemesis.Any)),
//	)
//
// Each round has these steps:
//
//   - One of the faults is chosen and injected.
//   - The fault lasts until Options.During returns. If During waits for progress that the system
//     should make despite the fault, the test needs no sleeps.
//   - The fault is undone, unless it is permanent, like [FlipBits].
//   - The cluster is left alone until Options.After returns.
//
// # The seed
//
// A seed determines which fault is injected in each round, and the random choice of its targets.
// Targets can still differ between runs if they depend on the state of the cluster, as with [Who]
// or after damage has taken a node down. By default, each run of a test has a new seed. A test that
// fails logs it, along with the faults:
//
//	nemesis: the seed was 7: repeat the schedule with DIST_SEED=7
//	    round 1: kill node-1
//
// That seed gives the same faults in the same rounds. It does not make the run deterministic: nodes
// are real processes, so timing and interleaving differ.
//
// The name and the idea come from Jepsen's nemesis, which injects and undoes faults while clients
// run.
package nemesis
