// Package manager stands between tests and clusters. It decides whether a
// test's cluster is started, reused or refused, and sees to it that all test binaries of
// a machine have room. It leases the cluster to the test, and takes it back.
//
// The decision is a pure function of the requirement, the configuration, the
// machine and the running clusters (decide.go). Acting is separate from deciding: the
// packages under internal/cluster start and end nodes.
//
// Only dist itself calls this package, so its API may change in any release.
//
// # The size of a cluster
//
// A test gets the nodes that it asks for, or does not run. It gets fewer only if it
// has a min, and never fewer than that. The limits are max_nodes in [cluster] and, under
// CI, in [ci], and the number of nodes that the machine could run if it were idle:
//
//   - 128 nodes for each core;
//   - 16 MiB of memory for each node, 64 MiB with the race detector, of the machine
//     or of the tightest control group;
//   - 8 open files (ulimit -n) and 16 threads (ulimit -u) for each node.
//
// max_nodes_on_machine in [resources] replaces the limits of the machine. A busy machine
// never makes a cluster smaller.
//
// # Room on the machine
//
// A cluster starts only when there is room for it. All test binaries of a user share the
// room, see package quota. [AtOnce] is the size of the room: 16 nodes for each core that
// the process may use, or fewer if they would take more than half of the memory, or more
// than half of the processes that are allowed (ulimit -u, pids.max). max_nodes_on_machine
// replaces this number. The new nodes must also fit into the memory that is free at the
// moment.
//
// The wait counts against the test's own time: the timeout of the directive, and -timeout.
// start_timeout begins when there is room, and the cluster's turn to start has come. Parallel
// tests wait like all others, unless that is a deadlock: see [Request.Stalled]. Under go test -fuzz the coordinator asks for
// its own cluster and those of all workers at once.
//
// # Starts that fail
//
// A start that failed is tried again if its diagnosis says that the cause can pass, as
// often as retries in [fallback] says. The pauses double, vary by a half, and are no
// shorter than the diagnosis asks for. A node that times out has no fallback unless the machine
// was measurably overloaded. If the last try fails, too, there are three cases:
//
//   - The test gets the nodes that did start, if they are enough for its min and reduce in
//     [fallback] is on.
//   - Otherwise the test is skipped, if it is optional, or if unavailable in [fallback] or
//     in [ci] says so, unless the cause is a likely mistake: see [diagnostics.Code.Skippable].
//   - Otherwise the test fails.
//
// A node that crashes, or a program that does not compile, always fails the test.
//
// # The end of a lease
//
// Nodes of the test binary end with their test: the context of the lease is cancelled,
// the cleanups run, the last one first, and the process exits as a program should. A node
// that has not ended within stop_timeout is asked for its goroutines and killed
// (DIST-NODE-HUNG). A data race, a panic in a cleanup, and an exit that the test did not
// notice fail the test that caused them, even if the test has since stopped, restarted or
// killed the node.
//
// With reuse a cluster stays for the next test that asks for the same nodes, if they are all provably
// clean: all calls have returned, nobody has killed, paused or debugged them, and they have no goroutine,
// socket or process more than before. Their working directories and environments are restored, and their
// files removed. Their package variables keep the values that the test has left.
//
// # Coverage
//
// Go writes coverage when a process exits by itself. So with -cover no node is reused, and
// Kill makes the node call os.Exit. No deferred function and no cleanup runs, but the other
// goroutines run on for the few milliseconds that this takes. A node that is paused, or that
// does not exit within 2 seconds, is killed by a signal, and its coverage is lost. Coverage is
// also lost if a node ends by a panic, a fatal error or a signal that dist did not send. The
// test's log says so.
//
// Programs that are built with -cover write their coverage when main returns or os.Exit is
// called. So they have to catch the signal that stops them. Clusters of dist up are not built
// for coverage.
//
// # Debuggers
//
// [Lease.Debug] attaches Delve to a node before the test calls the node. Without dlv in PATH
// the node waits for any debugger; only Linux can tell whether one is attached. For nodes of a
// program, dist only prints the process id. A node that is being debugged is not reused, and
// pausing it is an error. If a test ends while its node is at a breakpoint, the test waits for
// the node; ^C ends the test, the node and Delve. If kernel.yama.ptrace_scope is 1, the usual
// value, the node allows all processes of its user to attach. With 2 or 3, or in a container
// without SYS_PTRACE, attaching fails, and so does the test.
package manager
