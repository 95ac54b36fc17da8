package supervisor

import (
	"sync"
	"sync/atomic"

	"github.com/distkit/dist/internal/cluster/engine"
)

// A Process is one incarnation of a node: a process that has become ready. It is safe for
// concurrent use. Only the supervisor and its Runner may signal Node.
type Process struct {
	Node        engine.Node
	Incarnation int // how many processes the node has had before this one

	damaged  bool          // it was started on damaged files
	exited   chan struct{} // closed when exit is set
	exit     *Exit
	paused   atomic.Bool
	signaled atomic.Bool // dist has paused or resumed it, or tried to terminate it
	swept    atomic.Bool // see Supervisor.Unswept

	mu      sync.Mutex
	request *request // the latest; nil if there is none
	sent    string   // the latest signal of Control.Signal; "" if there is none
}

// A request is an attempt to end a process.
type request struct {
	kind Request
	why  string
	mark int64 // the size of the log at the time, in bytes

	done     chan struct{} // closed when the attempt is over, and shutdown is set
	shutdown Shutdown
}

// Exited returns a channel that is closed when the process is gone, and its exit has been judged.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// Exit returns nil until Exited is closed. It never blocks.
func (p *Process) Exit() *Exit {
	select {
	case <-p.exited:
		return p.exit
	default:
		return nil
	}
}

// Running reports whether p exists, paused or not. A nil Process does not. It never blocks.
func (p *Process) Running() bool { return p != nil && p.Exit() == nil }

// Paused reports whether p is running, and has been paused.
func (p *Process) Paused() bool { return p.Running() && p.paused.Load() }

// Signaled reports whether dist has paused or resumed the process, or tried to end it.
func (p *Process) Signaled() bool { return p.signaled.Load() }

// Resume continues the process, even if dist has not paused it, because another process may have sent SIGSTOP.
func (p *Process) Resume() error {
	p.paused.Store(false)
	return p.Node.Resume()
}

// Quit sends SIGQUIT, on which a Go program prints its stacks and exits. It reports whether the
// signal was sent. It does not wait for commands, since one may be waiting for this process.
func (p *Process) Quit(why string) bool {
	r := &request{kind: QuitRequest, why: why, done: make(chan struct{})}
	close(r.done)
	return p.announce(r) && p.Node.Interrupt("SIGQUIT") == nil
}

// announce records a request and returns true, unless the process has already exited.
func (p *Process) announce(r *request) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !engine.Alive(p.Node) { // under the lock, so either judge sees r, or the exit is seen here
		return false
	}
	p.signaled.Store(true)
	if p.request == nil || r.kind != QuitRequest {
		p.request = r
	}
	return true
}

// awaitVerdict waits for the verdict if the process is gone. p may be nil.
func (p *Process) awaitVerdict() {
	if p != nil && !engine.Alive(p.Node) {
		<-p.exited
	}
}

// stillRunning is Running, but does not lag behind the engine.
func (p *Process) stillRunning() bool {
	p.awaitVerdict()
	return p.Running()
}

// An entry is an element of a node's list of processes. The list is linked forward only, so entries that no Cursor can reach
// are garbage collected.
type entry struct {
	process *Process // nil in the first entry
	next    atomic.Pointer[entry]
}

// A Cursor is a position in the sequence of a node's processes. The zero Cursor is invalid.
type Cursor struct{ at *entry }

// Processes returns the process that was the current one at the cursor, and all later ones.
func (c Cursor) Processes() (all []*Process) {
	for e := c.at; e != nil; e = e.next.Load() {
		if e.process != nil {
			all = append(all, e.process)
		}
	}
	return all
}
