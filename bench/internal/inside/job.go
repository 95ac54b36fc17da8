package inside

import "time"

// Env is the variable that carries a Job to a process of the test binary.
const Env = "DISTBENCH"

// Mark begins the line on standard output that carries a Sample back.
const Mark = "distbench "

// Test is the test that measures, in the package that the suite is compiled
// into.
const Test = "TestDistBench"

// A Job is what one process of the test binary is to do.
type Job struct {
	Kind    string        // see the table of roles
	Nodes   int           `json:",omitempty"` // size of the cluster
	Servers int           `json:",omitempty"` // nodes that run a program, beside the others
	Reuse   bool          `json:",omitempty"` // the test takes used nodes
	Size    int           `json:",omitempty"` // bytes of an argument
	Callers int           `json:",omitempty"` // goroutines that call
	Calls   int           `json:",omitempty"` // by each caller
	Pause   time.Duration `json:",omitempty"` // before each call of a single caller
	Load    int           `json:",omitempty"` // threads for each processor that spin beside the calls
	Parents bool          `json:",omitempty"` // every node has a child
	Dir     string        `json:",omitempty"` // of Verify
	Faults  string        `json:",omitempty"` // the backend of a network that can have faults; "": one that cannot, but for kinds about that

	Unlocked   int  `json:",omitempty"` // calls of a request before it takes its lock
	Unrecorded bool `json:",omitempty"` // no events are recorded
}

// What processes of the test binary do. Start, Calls, Leases, Link, Stream,
// Datagram, Talk, Flow, Cut, Heal, DiskWrite, DiskSync, CrashState, CrashSweep, LostReply, Order, LockedOrders, InProcess, Stops, Diagnose and Hold measure or hold a cluster, from inside the test;
// StartBare and ExitBare measure floors; the others are what these start.
const (
	Start        = "start"         // from package initialisation until all nodes have answered a call
	StartBare    = "start-bare"    // until as many bare processes have written a byte
	Calls        = "calls"         // round trips of calls, and of frames
	Leases       = "leases"        // dist.Require, and as many calls as there are nodes
	Link         = "link"          // round trips between nodes by way of a link, and of a bare proxy
	Stream       = "stream"        // the same for a stream
	Datagram     = "datagram"      // the same for a datagram and its answer
	Talk         = "talk"          // round trips between nodes
	Flow         = "flow"          // the same for a stream
	Cut          = "cut"           // a network that is parted, and a call
	Heal         = "heal"          // a network that is whole again, and a call
	DiskWrite    = "disk-write"    // a file, synced in the end, on a disk that can lose its power and on another
	DiskSync     = "disk-sync"     // the same, synced after each write
	CrashState   = "crash-state"   // a state of explore.Crashes, and a process that does Verify
	CrashSweep   = "crash-sweep"   // all of explore.Crashes
	LostReply    = "lost-reply"    // a run of explore.Exchanges, and the same without it
	Order        = "order"         // a run of explore.Interleavings, and the same without it
	LockedOrders = "locked-orders" // all of explore.Interleavings, with a lock and without
	InProcess    = "in-process"    // all of Interleavings with explore.InProcess, and on nodes
	Verify       = "verify"        // read a store, and exit
	Clocks       = "clocks"        // time.Now on a node with a clock fault, and on another
	Stops        = "stops"         // the end of a lease, and of as many bare processes
	Diagnose     = "diagnose"      // from package initialisation until it is told that the nodes, which exit, do not start
	ExitBare     = "exit-bare"     // until as many bare processes, which exit, are reaped
	Exit         = "exit"          // exit
	Events       = "events"        // record an event, and write as much to a file
	Hold         = "hold"          // have a cluster, print its process ids, and wait
	Bare         = "bare"          // write a byte, and exit when the standard input ends
	Spin         = "spin"          // be a bare process that keeps all processors busy
	Frames       = "frames"        // answer frames on descriptor 3
	Serve        = "serve"         // listen on the address in ServeEnv
)

// ServeEnv is the variable that says where a program's node listens, and Program the name of its
// section of distributed.toml.
const (
	ServeEnv = "DISTBENCH_ADDRESS"
	Program  = "server"
)

// A Sample is one measurement, in nanoseconds: what ours took and what the
// floor did. A job that measures a floor alone says so in Ours.
type Sample struct {
	Ours  float64 `json:",omitempty"`
	Floor float64 `json:",omitempty"`
	PIDs  []int   `json:",omitempty"` // of the nodes, from Hold
}
