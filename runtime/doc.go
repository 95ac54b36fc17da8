// Package runtime executes the plan that distgen has written for a package's tests. It is meant for
// generated bootstraps; tests use package [github.com/distkit/dist].
//
// # The contract with a bootstrap
//
// A bootstrap is a generated test file. In an init function, it calls [Load] with the package's plan,
// and [Func] for each function that tests run on nodes. Then TestMain calls
// [github.com/distkit/dist.Main], before it does anything else.
//
// Those init functions run in the test process and in each node, which is the same binary started
// again. So both sides have the same plan and the same functions. In the test process, Main runs the
// tests, and gives each the cluster that the plan names. In a node, it answers calls, and never
// runs a test.
//
// A bootstrap keeps working with later releases of dist. It has to be generated again only when its
// tests' directives or node functions change.
//
// # What a function on a node sees
//
// [Local] is the node that a function runs on, and [LocalGroup] is a group of the nodes around it.
// Functions get the former from [github.com/distkit/dist.Self].
package runtime
