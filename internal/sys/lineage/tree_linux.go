package lineage

import (
	"cmp"
	"fmt"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/host"
)

// A Tree signals the descendants of a node's first process. The first process has to be a child of this process, lead a process
// group, and stay unreaped until [Tree.End] has returned, which keeps its id from being reused. A Tree is safe for concurrent
// use.
type Tree struct {
	first int
	mark  Mark
	began time.Time

	mu      sync.Mutex
	stopped map[Process]time.Time // when each was sent SIGSTOP
	killed  map[Process]bool
	strays  []Stray
	err     error // the first failure to kill
	ended   bool
}

// NewTree returns the tree of the node with an id, whose first process started after began.
func NewTree(first int, id string, began time.Time) *Tree {
	return &Tree{first: first, mark: MarkFor(id), began: began, stopped: make(map[Process]time.Time), killed: make(map[Process]bool)}
}

// each visits the live descendants. It runs whenever a node exits, so it avoids
// reading /proc where a system call can rule a process out.
func (t *Tree) each(visit func(Process)) error {
	var c *Census
	own, _ := unix.Getsid(t.first)
	older := make(map[int]bool) // other sessions that predate the node: no descendant can join them
	return scan(t.first, t.began, func(pid int) {
		session, err := unix.Getsid(pid)
		if pid == t.first || err == unix.ESRCH || older[session] {
			return
		}
		if mark := MarkOn(pid); mark != t.mark && mark.SameRun(t.mark) {
			return
		}
		p, ok := Find(pid)
		if !ok {
			return
		}
		if c == nil {
			first, _ := Find(t.first)
			c = newCensus()
			c.firsts[t.first], c.marks[t.mark], c.oldest = 0, 0, first.start
		}
		if p.start < c.oldest {
			older[session] = err == nil && session != own
		} else if _, ok := c.Owner(pid); ok {
			visit(p)
		}
	})
}

// stopNew sends SIGSTOP to the descendants that have not received it yet, and reports whether there were any.
func (t *Tree) stopNew() (found bool, err error) {
	unlisted := t.each(func(p Process) {
		if _, ok := t.stopped[p]; !ok {
			err = cmp.Or(err, p.Signal(unix.SIGSTOP))
			t.stopped[p], found = time.Now(), true
		}
	})
	return found, cmp.Or(err, unlisted)
}

// blockedTime is how long a thread in uninterruptible sleep is waited for. It may
// wait for a stalled disk, or in vfork for a stopped child, and stops when it wakes.
const blockedTime = 10 * time.Millisecond

// Pause sends SIGSTOP to the descendants, without waiting. It reports whether all
// have stopped; call it until they have. A fork may complete after the signal, so
// the answer holds only if the first process had stopped before the call.
func (t *Tree) Pause() (paused bool, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ended {
		return true, nil
	}
	paused = true
	for p, since := range t.stopped {
		still := "TtZX"
		if time.Since(since) > blockedTime {
			still += "D"
		}
		if strings.Trim(p.states(), still) != "" && p.alive() {
			paused = false
			err = cmp.Or(err, p.Signal(unix.SIGSTOP)) // its parent may have continued it
			p.stopThreads()
		}
	}
	found, failed := t.stopNew()
	return paused && !found, cmp.Or(err, failed)
}

// PauseFirst stops the threads of the first process, and reports whether each has stopped or will when it wakes. wait(2) reports
// no stop while a thread waits for a disk.
func (t *Tree) PauseFirst() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ended {
		return false
	}
	first := Process{PID: t.first}
	first.stopThreads()
	states := first.states()
	return strings.Contains(states, "D") && strings.Trim(states, "TtD") == ""
}

// Resume continues the processes that Pause has stopped.
func (t *Tree) Resume() (err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for p := range t.stopped {
		err = cmp.Or(err, p.Signal(unix.SIGCONT))
	}
	clear(t.stopped)
	return err
}

// Kill sends SIGKILL to the first process and its descendants, without waiting. [Tree.End] catches the processes that were being
// forked, and reports errors.
func (t *Tree) Kill() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.ended {
		t.kill()
	}
}

// kill stops all processes before it kills any, so that no process can clean up after another, or lose the parent by which it is
// recognized.
func (t *Tree) kill() {
	unix.Kill(-t.first, unix.SIGSTOP)
	_, err := t.stopNew()
	unix.Kill(-t.first, unix.SIGKILL)
	for p := range t.stopped {
		if t.killed[p] {
			continue
		}
		if group, err := unix.Getpgid(p.PID); err == nil && group != t.first && p.alive() {
			t.strays = append(t.strays, Stray{p.PID, host.Arguments(p.PID)})
		}
		if refused := p.Signal(unix.SIGKILL); refused != nil {
			err = refused
		} else {
			t.killed[p] = true
		}
	}
	t.err = cmp.Or(t.err, err)
}

// End kills the processes that remain after the first process has exited, and waits until they are gone. It returns all killed
// processes that had left the process group. It fails if a process could not be signalled, or outlasts the timeout.
func (t *Tree) End(timeout time.Duration) ([]Stray, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ended = true
	deadline := time.Now().Add(timeout)
	for {
		// No fork completes after SIGKILL, so a pass that finds nothing new is the last.
		before := len(t.killed)
		if t.kill(); len(t.killed) == before {
			break
		}
		if time.Now().After(deadline) {
			return t.strays, fmt.Errorf("the node's processes still fork after %v of killing them", timeout)
		}
	}
	for p := range t.killed { // nothing changes t.killed any more
		t.mu.Unlock()
		gone := p.Await(deadline)
		t.mu.Lock()
		if !gone {
			return t.strays, fmt.Errorf("process %d of the node still exists %v after SIGKILL: look for a hung file system", p.PID, timeout)
		}
	}
	return t.strays, t.err
}

// Blocked reports whether the first process, or a killed descendant, has a thread in
// uninterruptible sleep, which usually means that it waits for a disk.
func (t *Tree) Blocked() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for p := range t.killed {
		if strings.Contains(p.states(), "D") && p.alive() {
			return true
		}
	}
	return !t.ended && strings.Contains(Process{PID: t.first}.states(), "D")
}
