package requirement

import "time"

// A Requirement is what one test needs to run. The zero value names nothing:
// a cluster of the configured default size, of nodes of the test binary.
type Requirement struct {
	Nodes    int           // size asked for; 0 where none is named
	Min      int           // smallest size the test still means something with; 0: Nodes
	Program  string        // name of the [program.NAME] the nodes run; "": the test binary
	Ports    []string      // named ports, in the order given
	Late     bool          // of a group: its nodes do not start with the others
	Embedded bool          // the nodes are objects in the test's process; with faults, that implies Simulate
	Reuse    bool          // used nodes will do, if provably clean
	Shared   bool          // other tests may use the cluster, with its data
	Optional bool          // the test may be skipped if no cluster can be had
	Timeout  time.Duration // how long to wait for the cluster; 0: as configured
	Simulate bool          // the test, or the trials of its explore.Run, are simulated

	// SimulateOnly is like Simulate, but the test is skipped rather than run on real processes.
	SimulateOnly bool

	// Args and Env are added to those of the program. No directive says them, only a call.
	Args []string
	Env  []string // "NAME=value"

	LateNodes int // how many of the last nodes do not start with the others

	// Groups are the kinds of node, where the test names any. What is said above about
	// nodes, which is Nodes, Min, Program, Ports, Late, LateNodes, Embedded, Args and Env, is then said by group.
	Groups []Group
}

// A Group is one kind of node in a cluster that has several: brokers and consumers, a
// primary and its standbys. Several directives above a test, or several options
// dist.Group, are as many groups.
type Group struct {
	Name    string // names differ by more than case, since directories are named after them
	Nodes   int    // size asked for
	Min     int    // smallest size that will do; 0: Nodes
	Program string // name of the [program.NAME] that its nodes run; "": the test binary
	Ports   []string
	Late    bool // its nodes do not start with the others, but when the test starts them
	Args    []string
	Env     []string

	LateNodes int  // how many of its last nodes do not start with the others
	Embedded  bool // its nodes are objects in the test's process
}

// A Test is one test function that needs a cluster, and what it needs.
type Test struct {
	Name        string // TestXxx, BenchmarkXxx or FuzzXxx
	Requirement Requirement
	Faults      bool // it may inject network faults: its nodes are reached through links that can
	Disks       bool // it may take nodes' power, or have their disks fail: each has a disk that can
	Simulated   bool // it is to be simulated as a whole, unless it turns out to be a search
}

// A Plan is what the bootstrap of one package knows: the requirements found in
// its tests, as distgen writes them and the runtime executes them.
type Plan struct {
	Package string // import path, with _test for the external test package
	Config  string // slash-separated path from the package's directory to the distributed.toml distgen saw; "" if none
	OwnMain bool   // the package has a TestMain of its own
	Tests   []Test // in source order
	Digest  string // of what the analyzer found, so that a stale bootstrap is recognised
}
