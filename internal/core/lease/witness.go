package lease

import (
	"context"

	"github.com/distkit/dist/internal/core/supervisor"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A Witness is told of every exit and every failed start in the clusters of a request, and judges them in
// place of the lease. Its methods may be called concurrently, and must not use the cluster.
type Witness interface {
	// Spawned is called when a node has a new process, before that is ready.
	Spawned(node string)
	// Exited is called before anybody else can see the exit.
	Exited(Ending)
	// Restarting is called before an op starts a node again, and done with its error afterwards.
	Restarting(ctx context.Context, node string, damaged bool) (done func(error))
	// Serving is the same for a function that a running process begins to serve.
	Serving(node string) (done func(error))
	// Expect says that the test expects the exit of a node's latest process, if that comes before done.
	Expect(node string) (done func())

	// Leased is called with the ID of the cluster that the test gets. Any other was given up.
	Leased(cluster string)
	// Review returns what the test has yet to be told. It is called at the end of the lease, and again
	// when the cluster has stopped.
	Review() []Problem
}

// An Ending is the exit of a process, or a start that has failed.
type Ending struct {
	Cluster, Node string
	Exit          *supervisor.Exit       // nil if a start has failed, and no process has exited by itself
	Diagnosis     *diagnostics.Diagnosis // nil if there is nothing to explain

	Start    bool // the node had not become ready
	Finished bool // it ran a program without ports, which has exited with status 0
	Raced    bool // the race detector has ended it, which the lease reports
}
