// Package nemesis makes one fault after the other in a test's cluster, and
// undoes each of them.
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
//   - One of the faults is chosen and made.
//   - The fault lasts until Options.During returns. Let During wait for
//     progress that must be possible in spite of the fault. Then the test needs
//     no sleep.
//   - The fault is undone.
//   - The cluster is left alone until Options.After returns.
//
// # The seed
//
// A seed determines which fault is injected in each round, and the random choice
// of its targets. Targets can still differ between runs if they depend on the
// state of the cluster, as with [Who] or after damage has taken a node down.
// Each run of a test has a new seed. A test that fails logs the seed and what
// was done:
//
//	nemesis: the seed was 7: repeat the schedule with DIST_SEED=7
//	    round 1: kill node-1
//
// That seed gives the same faults in the same rounds. It does not make the run
// deterministic: nodes are real processes, so timing and interleaving differ.
//
// The name is that of Jepsen's nemesis, and so is the idea: faults are chosen,
// made and undone while clients work.
package nemesis
