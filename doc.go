// Package dist runs a test against a cluster of real processes.
//
// A directive above the test says what the test needs, and [Require] returns
// the cluster:
//
//	//dist:nodes=3 ports=http
//	func TestReplication(t *testing.T) {
//		c := dist.Require(t)
//		c.Serve(t.Context(), serve)
//		c.Node(0).Kill()
//		...
//	}
//
// Each node is the test binary run again, as a process of its own. So a node
// can run package-level functions. [Cluster.Serve] starts a server, and starts it again after every restart.
// [Cluster.Do] runs a function to its end, and [Call] also returns its result. On the node, [Self]
// tells the function which node it is on, where to listen and where to keep
// data.
//
// # Getting started
//
// A package with such tests needs a generated bootstrap, which includes its TestMain. Add
// the tools to your module:
//
//	go get -tool github.com/distkit/dist/cmd/distgen github.com/distkit/dist/cmd/distkit
//
// Put the line "//go:generate go tool distgen" in one of the package's files, then run go
// generate and go test. Run go generate again after changing a directive or a node function.
// docs/tutorial.md walks through this. The vet tool [github.com/distkit/dist/cmd/distvet] finds common mistakes.
//
// Nodes can also run any server binary or container image: see [Program]. Other packages build on this one:
//
//   - [github.com/distkit/dist/workload] runs clients and checks linearizability, durability,
//     transaction isolation or message delivery.
//   - [github.com/distkit/dist/history] checks a history against a model of your own.
//   - [github.com/distkit/dist/nemesis] injects faults on a seeded schedule.
//   - [github.com/distkit/dist/explore] searches for faults that break a system, and shrinks them.
//
// # Errors
//
// What the test depends on fails the test if it does not happen, even if the result is ignored: a fault,
// Serve, Do, and any mistake in the use of dist. What the system under test answers is returned.
// [Cluster.Try] and [Node.Try] leave all errors to the test. docs/reference/tests.md has the details.
//
// # Faults
//
// A test can kill, stop, pause and restart a [Node], cut its power, inject disk errors and
// failpoints, and change its [Clock]. It can partition, delay and throttle the network of a [Cluster].
//
// A fault returns when it has taken effect. If a fault fails, it returns the
// error and also marks the test as failed: a test must not pass because its
// fault did not happen. All faults end with the test.
//
// Network faults affect the traffic between nodes at the addresses that dist
// gives them. Connections between the test and the nodes have faults of their
// own, by [Cluster.Client]. Calls are never cut or delayed. Two backends can make
// network faults. They differ in details:
// [github.com/distkit/dist/runtime/network/links] and
// [github.com/distkit/dist/runtime/network/namespaces].
//
// dist prepares a cluster for network faults only if its test may make them.
// Every byte between prepared nodes costs more, and dist can only prepare a
// cluster before its nodes start and get their addresses. distgen finds the tests
// that may make network faults. Such a test reaches [Cluster.Partition],
// [Cluster.Isolate], [Cluster.Link] or [Cluster.Client], also by way of other
// functions and packages, or names a network fault of package nemesis. distgen cannot see
// through interfaces and function values. There, name a method in the test:
//
//	_ = (*dist.Cluster).Partition
//
// A test with network faults starts a cluster of its own, even if "distkit up" or
// "distkit test" has one of the same program. The network of an attached cluster
// cannot have faults.
//
// The same holds for [Node.PowerOff] and [Node.Disk]: distgen finds the tests that use them, only
// their nodes have a disk that can fail, and only their test binary has package
// [github.com/distkit/dist/disk].
package dist
