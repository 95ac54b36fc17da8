package supervisor

import (
	"context"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
)

// A Runner knows how to run one node: a program, or the test binary. It reports what it observes,
// and judges nothing. Start, Stop and Kill are called one at a time.
type Runner interface {
	// Start starts a process, and returns when it is ready. After an error the node has no process.
	Start(ctx context.Context, l Launch) (Started, error)
	// Attach is called when that process has become the current one. Its error is that of the start, but the process keeps running.
	Attach(ctx context.Context, p *Process) error
	// Probe checks once whether a process is healthy.
	Probe(ctx context.Context, p *Process) error
	// Stop shuts a process down, and kills it if that takes too long. With discard, the node's
	// data is about to be removed, and is not worth a long wait.
	Stop(ctx context.Context, p *Process, discard bool) (Shutdown, error)
	// Kill ends a process at once.
	Kill(p *Process) error
	// Exiting reports whether a process that still exists is about to be gone.
	Exiting(ctx context.Context, p *Process) bool
	// Traits describes what the node runs now. It never blocks.
	Traits() Traits
}

// A Launch has the parameters of one start.
type Launch struct {
	Incarnation int               // how many processes the node has had
	Log         string            // the node's log file; "" if it has none yet
	NoWait      bool              // return without waiting until the process is ready
	Spawned     func(engine.Node) // to be called as soon as a process exists
}

// Started is the result of a start, successful or not.
type Started struct {
	Node  engine.Node   // nil if no process was created
	Began time.Time     // zero if the start failed before it had begun
	Took  time.Duration // until the process was ready, or had failed
	Exit  *Exit         // of a process that has exited before it was ready; the supervisor sets it
}

// Traits describe what a node runs.
type Traits struct {
	Program    string   // "" for the test binary
	As         string   // the program that it has been restarted as; "" if it runs its own
	Failpoints []string // the failpoints that are set: "beforeSave=panic"
	MayPanic   []string // the failpoints that would account for a panic of the process
	History    []string // what the process did before this lease, for diagnoses
	KillStatus int      // the exit status that stands for SIGKILL after Kill; 0 if there is none
	Debugged   bool     // a debugger controls the process
}
