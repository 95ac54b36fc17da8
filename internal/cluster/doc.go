// Package cluster has no code. The packages below it run nodes, and lease them to tests. They
// form four rooms, and imports point down this list. A test in e2e/repo enforces that.
//
// The test process:
//
//	session            the plan, settings, log and recording of each test; Require, and the end of its lease
//
// Package [github.com/distkit/dist/runtime/manager] stands between that room and the next. It decides
// how many nodes a test gets, and whether a failed start is retried.
//
// The owner of clusters, which is the test process, distkit up or distkit test:
//
//	clustertest        fixtures for the tests of this room
//	inject             applies a fault through a lease
//	remote, attached   lease a cluster of another process, or one that dist has not started
//	pool               decides which cluster a request gets, and how long it waits
//	lifecycle          starts, resets and repairs one cluster, and executes operations on its nodes
//	runner             runs one node as a program, or as the test binary
//	placement          gives nodes their addresses, network and engine
//	control            sends calls and barriers to nodes of the test binary
//	witness            records what a test knows of the exits of its nodes
//	lease              requests, operations and reports, as plain data
//	supervisor         starts, signals and judges the processes of one node
//	dump, teardown     say where a node is blocked, and bound the time that stopping may take
//	quota              limits the nodes that run at once on this machine
//	clustererr         builds the errors that are to be diagnosed
//
// The process of a node:
//
//	embedded           a node within the test's process, on real Go
//	node               the test binary as a node, which answers calls
//
// What nodes run on:
//
//	engine             starts a process, a program, a container or a pod, and waits until it is ready
//	network, disk      addresses, links and namespaces; disks that can lose power
//	wire               the control channel between two processes
package cluster
