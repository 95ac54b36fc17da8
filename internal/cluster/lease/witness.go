package lease

import (
	"context"

	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/failure/exit"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A Witness collects the facts about the exits of a cluster's processes, and has package exit judge them. The core
// only tells it what happens.
//
// Each lease has a witness, and so has each cluster, for the exits between its leases. A trial brings one witness
// for both, in its [Terms]. The methods may be called concurrently, and must not use the cluster.
type Witness interface {
	// Spawned tells a cluster's witness that a node has a new process, before the process is ready.
	Spawned(node string)
	// Exited tells a cluster's witness of an exit or a failed start, before any other code can see it.
	Exited(Ending)
	// Leased is called with the ID of the cluster that the test gets. Any earlier cluster was given up.
	Leased(cluster string)

	// Restarting is called before an op starts a node again, and done with the op's error afterwards.
	Restarting(ctx context.Context, node string, damaged bool) (done func(error))
	// Serving is like Restarting, for a function that p begins to serve.
	Serving(node string, p *supervisor.Process) (done func(error))
	// Awaiting is like Restarting, for the test's wait for the exit of p.
	Awaiting(node string, p *supervisor.Process) (done func(error))
	// Noticed is called when the error of an operation has told the test that p has exited.
	Noticed(p *supervisor.Process)
	// Stopping is called when the test is about to stop or replace p, which may be nil or have exited. why completes the
	// message "it was ...".
	Stopping(p *supervisor.Process, why string)

	// Unexpected reports whether a node is down after a crash that the test has not accepted so far.
	Unexpected(Ending) bool
	// Report returns the problems to report to the test for an exit, except those that Review will return. It is called for
	// each exit of a lease when the lease ends, and for each process that the cluster itself stops. It also gets the
	// panics that net/http has recovered.
	Report(Ending) []Problem
	// Review returns the remaining problems to report to the test. It is called at the end of the lease, and again when the
	// cluster has stopped.
	Review() []Problem
}

// An Ending is the exit of a process, a start that has failed, or a recovered panic.
type Ending struct {
	exit.Facts // as far as the cluster knows them

	Cluster, Node string
	Exit          *supervisor.Exit // nil if no process has exited by itself
	Raced         bool             // the race detector has ended the process, which the lease reports
	Restarted     bool             // the node has had another process since

	// Diagnose explains the ending, or returns nil if there is nothing to explain. finished says that the program
	// may be done with its work, and details are added to the evidence. It examines the machine, and so is slow.
	Diagnose func(finished bool, details ...string) *diagnostics.Diagnosis
}
