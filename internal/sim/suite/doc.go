// Package suite is the one loop for simulated test functions, with nodes or without. [Run] gives it the tests of some packages, for
// distkit simulate. A [Runner] gives it those of its own test binary, for the word simulate.
//
//	go test ────────────────────────────────────────────────┐
//	build ──► a search for each test ──► one for all together ┴─► policy ──► Printer, Summary
//
// A Runner has only the searches and the policy. The nouns are these:
//
//   - A part is a test or a subtest. Each has its own outcome. The name "" stands for TestMain.
//   - A trial is one process that runs some tests: simulated with one seed, or else by go test. A configuration has the flags of a simulated
//     one, and so is its replay command.
//   - A failure is one way in which a part has failed, however many trials have had it.
//   - The evidence adds up the trials of the same tests. A search gathers it by trying seeds. The runs on real Go have theirs too.
//   - A limit is something that the simulation lacks. It ends a trial, or is denied to a part, which goes on without it.
//
// This package only gathers evidence, and explains failures. Package policy says what the evidence amounts to.
package suite
