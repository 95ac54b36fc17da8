package workload_test

import (
	"github.com/distkit/dist/nemesis"
	"github.com/distkit/dist/workload"
)

// Check that no acknowledged write is lost when all nodes are killed.
//
// This is the body of a test with:
//
//	//dist:nodes=1 ports=http
func ExampleSet() {
	t, c := exampleT, exampleCluster // in your test: c := dist.Require(t)

	c.Serve(t.Context(), serveFiles) // your server
	w := workload.Set(t, c, dialSet) // dialSet returns your SetClient
	// After each fault, wait for 100 more successful operations.
	options := nemesis.Options{Rounds: 2, After: w.Await(100)}
	if err := nemesis.Run(t, c, options, nemesis.Kill(nemesis.All)); err != nil {
		t.Fatal(err)
	}
	w.Check()
}

// Check the isolation of transactions. This needs concurrent clients, but no faults.
//
// This is the body of a test with:
//
//	//dist:nodes=1
func ExampleAppend() {
	t, c := exampleT, exampleCluster // in your test: c := dist.Require(t)

	// dialDatabase returns your AppendClient.
	w := workload.Append(t, c, workload.SnapshotIsolation, dialDatabase, workload.Clients(16))
	if err := w.Await(1000)(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.Check()
}

// Check that a broker delivers every acknowledged message, although it stalls.
//
// This is the body of a test with:
//
//	//dist:nodes=1
func ExampleQueue() {
	t, c := exampleT, exampleCluster // in your test: c := dist.Require(t)

	w := workload.Queue(t, c, workload.AtLeastOnce, dialBroker) // dialBroker returns your QueueClient
	c.Node(0).Pause()
	w.Check() // resumes the node, and drains the queue
}

// Check that watchers get every event, once and in order, wherever they resume.
//
// This is the body of a test with:
//
//	//dist:nodes=1
func ExampleStream() {
	t, c := exampleT, exampleCluster // in your test: c := dist.Require(t)

	w := workload.Stream(t, c, workload.NoGaps, dialFeed) // dialFeed returns your StreamClient
	if err := w.Await(500)(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.Check()
}

// Check that a lock never has two holders, even if one stalls until its lease has expired.
//
// This is the body of a test with:
//
//	//dist:nodes=1
func ExampleLock() {
	t, c := exampleT, exampleCluster // in your test: c := dist.Require(t)

	// dialLocks returns your LockClient, and ttl is the length of the leases that it asks for.
	w := workload.Lock(t, c, workload.Leased, ttl, dialLocks)
	if err := w.Await(500)(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.Check()
}
