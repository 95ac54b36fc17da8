//go:build unix

package procgroup

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/lineage"
)

// A Group signals the processes of a node, except the calling process. Its methods match those of [lineage.Tree]. It is safe for
// concurrent use.
type Group struct {
	mu sync.Mutex
	claim
	record  string // the path of the group's record; "" if there is none
	owned   bool   // this process owns the group, so the group's id stays the node's until End
	stopped map[identity]bool
	killed  map[identity]bool
	left    []lineage.Stray // the killed processes that were outside the process group
	err     error           // the first failure to kill
}

func newGroup(c claim, record string) *Group {
	return &Group{claim: c, record: record, stopped: make(map[identity]bool), killed: make(map[identity]bool)}
}

// Follow returns the group that the process pid leads: the caller itself, or a child
// that it has not reaped. Unless dir is "", the group has a record there until [Group.End].
// Where the process table cannot be read, the group is empty.
func Follow(pid int, dir string) *Group {
	g := newGroup(claim{strays: make(map[identity]bool)}, "")
	table, _ := readTable()
	if i := slices.IndexFunc(table, func(p process) bool { return p.pid == pid }); i >= 0 {
		g.leader, g.owned = table[i].identity, true
		g.record = createRecord(dir, g.leader)
	}
	return g
}

// look returns the node's live processes.
func (g *Group) look() []process {
	if g.leader.pid == 0 {
		return nil
	}
	table, _ := readTable()
	if g.owned || g.ownsGroup(table) {
		g.until = time.Now()
	}
	self := os.Getpid()
	return slices.DeleteFunc(g.members(table), func(p process) bool { return p.pid == self })
}

// signal sends a signal to a process that look has just returned.
func (p process) signal(sig unix.Signal) error {
	if err := unix.Kill(p.pid, sig); err != nil && err != unix.ESRCH {
		return fmt.Errorf("send %s to process %d (%s): %w: run all of a node's processes as the user of the test", unix.SignalName(sig), p.pid, p.name, err)
	}
	return nil
}

// stopNew sends SIGSTOP to the processes that have not received it yet, and reports whether there were any.
func (g *Group) stopNew(live []process) (found bool, err error) {
	for _, p := range live {
		if g.stopped[p.identity] {
			continue
		}
		// If the owner dies, the kernel sends SIGHUP to a stopped group. That may take away the parent by which a stray is
		// recognized, and leave it stopped forever.
		if p.group != g.leader.pid && !g.strays[p.identity] {
			g.strays[p.identity] = true
			addStray(g.record, p.identity)
		}
		err = cmp.Or(err, p.signal(unix.SIGSTOP))
		g.stopped[p.identity], found = true, true
	}
	return found, err
}

// Pause sends SIGSTOP to the processes. It reports whether all of them had already been sent SIGSTOP; call it until it returns
// true.
func (g *Group) Pause() (paused bool, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	found, err := g.stopNew(g.look())
	return !found, err
}

// Resume continues the processes that Pause has stopped, except the leader: the caller continues the leader afterwards, so that
// the leader does not find its children stopped.
func (g *Group) Resume() (err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, p := range g.look() {
		if g.stopped[p.identity] && p.identity != g.leader {
			err = cmp.Or(err, p.signal(unix.SIGCONT))
		}
	}
	clear(g.stopped)
	return err
}

// Kill sends SIGKILL to the processes, without waiting. [Group.End] catches the processes that were being forked, and reports
// errors.
func (g *Group) Kill() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.kill()
}

// stopRounds bounds the attempts to stop all processes. A process that may not be signalled can fork forever.
const stopRounds = 20

// kill stops all processes before it kills any, so that none loses the parent by which
// it is recognized. It reports whether there are killed processes to wait for.
func (g *Group) kill() (dying bool) {
	live := g.look()
	for range stopRounds {
		if found, _ := g.stopNew(live); !found {
			break
		}
		live = g.look()
	}
	// Youngest first: if this process is killed in between, the rest still have their parents.
	slices.SortFunc(live, func(a, b process) int { return cmp.Or(cmp.Compare(b.start, a.start), b.pid-a.pid) })
	for _, p := range live {
		if err := p.signal(unix.SIGKILL); err != nil {
			g.err = cmp.Or(g.err, err)
			continue
		}
		if !g.killed[p.identity] && p.group != g.leader.pid {
			g.left = append(g.left, lineage.Stray{PID: p.pid, Args: []string{p.name}})
		}
		g.killed[p.identity], dying = true, true
	}
	return dying
}

// End kills the remaining processes, waits until they are gone, and removes the record. It returns all killed processes that had
// left the process group. It fails if a process could not be signalled, or outlasts the timeout.
func (g *Group) End(timeout time.Duration) ([]lineage.Stray, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	deadline := time.Now().Add(timeout)
	for pause := time.Millisecond; g.kill(); pause = min(2*pause, 50*time.Millisecond) {
		if time.Now().After(deadline) {
			g.err = cmp.Or(g.err, fmt.Errorf("processes of the node still exist %v after SIGKILL: look for a hung file system", timeout))
			break
		}
		time.Sleep(pause)
	}
	if g.record != "" {
		os.Remove(g.record)
	}
	g.leader = identity{} // its id is free now
	return g.left, g.err
}

// Blocked and PauseFirst are for nodes with their own disks, which only Linux has.
func (*Group) Blocked() bool    { return false }
func (*Group) PauseFirst() bool { return false }
