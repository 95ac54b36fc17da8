// Package testlease ties a lease to a testing.TB. [Require] gets the cluster from package session, and
// releases it when the test ends. Only this package and those above it skip or fail a test for its cluster.
//
// # What a failed test says
//
// The first test that a cause keeps from having a cluster has the whole diagnosis. Later
// tests have the code, the cause and the name of that test. A test that was
// skipped does not count as the first for one that fails, because go test shows what it
// says only with -v.
//
// The error of a call on several nodes begins with the node that was lost, the first of
// several. Errors that read like those of its peers, such as "connection
// refused" or "EOF", follow in lines that begin with "followed:". errors.Is and errors.As
// find all of them, in that order. At the end of a test that has failed, its log says where
// each function is that has not returned.
//
// # Nodes that hang
//
// -timeout ends a test binary by a panic, which prints the goroutines of the test process
// alone. So the nodes are asked for theirs before: when a tenth of the time is
// left, or 5 seconds and a little for each node if that is less. The answer is in the test's
// log with -v, and on standard error without it. Some nodes cannot answer:
//
//   - A node that runs but does not answer gets SIGQUIT. The Go runtime then prints its
//     goroutines, and the node ends.
//   - A node that is paused, or stopped by a debugger, is only named.
//   - A program gets no signal, since most would not survive it. The last lines of its log
//     are shown.
//
// Go does not tell benchmarks and fuzz targets their deadline, so there is no such message
// for them.
//
// # Profiles
//
// Nodes have go test's flags for profiles, too. With -cpuprofile=cpu.out a node
// writes cpu.TestLeader.node-1.out beside cpu.out when its lease ends, and its process after a
// Restart writes cpu.TestLeader.node-1-2.out. "go tool pprof cpu.out cpu.TestLeader.node-*.out"
// adds them up. A test that runs again writes over its files. The test's log names the nodes
// that were killed and have written none.
//
// # Coverage
//
// Nodes write coverage into the directory that go test reads in the end, so their
// lines count with -cover, -coverprofile, -coverpkg and every -covermode. A test binary that is
// run by hand needs -test.gocoverdir=DIR. go test counts only the lines of its own executable:
// distkit test adds those of programs. Without it, this leaves all data in DIR, for go tool covdata:
//
//	go test -cover ./... -args -test.gocoverdir=DIR
//
// Package manager says which ends of a node lose its coverage.
//
// # Debuggers
//
// DIST_DEBUG=node-2 has that node wait for a debugger in each test, before its first call,
// and again after a Restart. A list names several: node-1,node-3. start_timeout and stop_timeout are a day then,
// the timeout of a directive does not count, and there is no report of nodes that hang. Contexts
// of the test itself go on. What dist has to say goes to the terminal, or to standard error if
// there is none.
package testlease
