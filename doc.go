// Package dist runs a test against a cluster of real processes.
//
// A directive above the test says what the test needs, and [Require] returns
// the cluster:
//
//	//dist:nodes=3 ports=http
//	func TestReplication(t *testing.T) {
//		c := dist.Require(t)
//		if _, err := dist.CallAll(t.Context(), c, startReplica, Config{Peers: c.Addrs("http")}); err != nil {
//			t.Fatal(err)
//		}
//		if err := c.Node(0).Kill(); err != nil {
//			t.Fatal(err)
//		}
//		...
//	}
//
// Each node is the test binary run again, as a process of its own. So a node
// can run any package-level function of the form
//
//	func(ctx context.Context, in In) (Out, error)
//
// [Call], [CallAll] and [CallNodes] call such functions. On the node, [Self]
// tells the function which node it is on, where to listen and where to keep
// data.
//
// The command distgen writes the bootstrap that a package needs for this (go
// generate), distvet finds mistakes, and go test runs the tests as always.
//
// # Faults
//
// A test can kill, stop, pause and restart a [Node], take its power, have its disk or its program
// fail, change its [Clock], and cut, delay and slow down the network of a [Cluster]. Package [github.com/distkit/dist/nemesis]
// makes such faults by a schedule.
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
// A test with network faults starts a cluster of its own, even if "dist up" or
// "dist test" has one of the same program. The network of an attached cluster
// cannot have faults.
//
// The same holds for [Node.PowerOff] and [Node.Disk]: distgen finds the tests that use them, only
// their nodes have a disk that can fail, and only their test binary has package
// [github.com/distkit/dist/disk].
package dist
