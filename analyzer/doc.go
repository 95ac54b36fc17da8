// Package analyzer finds out, from a package's source alone, what its tests
// need of dist, and what is wrong with how they ask for it.
//
// [Analyzer] is what programs run: distvet for its findings, which docs/reference/findings.md
// lists; distgen for its result, the plan of the package. Both come from the
// same code, so that what is generated and what is reported cannot differ.
//
// Three analyzers do the work, each with a state of its own:
//
//   - plan finds which test needs which cluster, and keeps what it has read of the
//     package, with the calls of its functions, for the other two. Its facts are
//     what it knows of a package when it reads those that import this one.
//   - calls checks how the tests ask for clusters and use them, and what they send
//     to nodes.
//   - bootstrap checks that the generated files and TestMain fit the tests.
//
// A small fourth one, in parallel.go, tells calls which fixtures call t.Parallel.
//
// All are functions of source and flags: they read no configuration, because go
// vet's cache would not notice a change there.
//
// # Reading order
//
// source.go, edges.go and walk.go are the package as all three see it. plan.go has
// the steps of plan in order, and each has a file: the directives in comments
// (directives.go), the options of calls (need.go), which test gets to which call
// (reach.go), the functions that may run on nodes (functions.go). calls.go and
// bootstrap.go begin the other two. trace.go follows each test to what is certain to fail
// (mistakes.go), by what its cluster has (shape.go) and what is known of its variables
// (values.go). What comments silence is in ignore.go.
package analyzer
