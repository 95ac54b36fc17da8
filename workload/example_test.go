package workload_test

import (
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/nemesis"
	"github.com/distkit/dist/workload"
)

// Check that no acknowledged write is lost when all nodes crash.
func ExampleSet() {
	var (
		t    *testing.T
		c    *dist.Cluster                                // dist.Require(t)
		dial func(*dist.Node) (workload.SetClient, error) // your adapter
	)
	w := workload.Set(t, c, dial)
	if err := nemesis.Run(t, c, nemesis.Options{Rounds: 5, During: w.Await(100)}, nemesis.Crash(nemesis.All)); err != nil {
		t.Fatal(err)
	}
	w.Check()
}

// Check the isolation of transactions. This needs concurrent clients, but no faults.
func ExampleAppend() {
	var (
		t    *testing.T
		c    *dist.Cluster                                   // dist.Require(t)
		dial func(*dist.Node) (workload.AppendClient, error) // your adapter
	)
	w := workload.Append(t, c, workload.SnapshotIsolation, dial, workload.Clients(16))
	if err := w.Await(1000)(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.Check()
}

// Check that a broker delivers every acknowledged message, although one node is killed.
func ExampleQueue() {
	var (
		t    *testing.T
		c    *dist.Cluster                                  // dist.Require(t)
		dial func(*dist.Node) (workload.QueueClient, error) // your adapter
	)
	w := workload.Queue(t, c, workload.AtLeastOnce, dial)
	c.Node(0).Kill()
	w.Check() // restarts the node's program and drains the queue
}
