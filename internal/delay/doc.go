// Package delay provokes flakes on real Go, by sleeping between two statements. A scheduler may stop a goroutine there at any time, so
// a correct test cannot tell a delay from a busy machine. The nouns are these:
//
//   - A gap is a place between two statements. A site is a gap at which a delay is worth a try.
//   - A role is what equal goroutines have in common: their outermost function in the user's code.
//   - A survey lists the roles that arrive at each site during a test.
//   - A plan has the delays of one run. It is drawn from the survey, and shrunk to one delay if the test fails.
//   - A patch inserts calls of time.Sleep into the source, so that the test fails without dist.
//
// Everything is built through the -overlay of the go command, and reads only syntax. The sites of package preempt would need Unix and
// the compiler's archives, and lie within expressions, where a patch cannot insert a line.
//
// This package starts no process. Package suite builds the tests, runs them, and judges their failures.
package delay
