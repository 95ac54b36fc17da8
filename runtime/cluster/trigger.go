package cluster

import (
	"syscall"
	"time"

	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/volume"
)

// crashOf returns the crash by which a trigger of the node's disk has ended a process that is gone.
// The disk has been rolled back by then.
func (n *node) crashOf(p engine.Node) (volume.Crash, bool) {
	if n.disk == nil || p == nil {
		return volume.Crash{}, false
	}
	for _, c := range n.disk.Crashes() {
		if c.PID == p.PID() && p.Exit().Signal == syscall.SIGKILL.String() {
			return c, true
		}
	}
	return volume.Crash{}, false
}

// explainTrigger records that a process that is gone was expected to end, if a trigger has ended it.
func (n *node) explainTrigger(p engine.Node) {
	if c, ok := n.crashOf(p); ok {
		n.lives.Explain(p, c.Reason())
		n.lives.Ended() // its daemons have not leaked
	}
}

// crashedAtStart returns the error of a start that a trigger has cut short, or nil. The process then
// counts as the node's last one, which Wait returns. earlier is the one before. acting is held.
func (n *node) crashedAtStart(earlier engine.Node) error {
	p := n.newest()
	if p == earlier || engine.Alive(p) {
		return nil
	}
	c, ok := n.crashOf(p)
	if !ok {
		return nil
	}
	n.began(p)
	n.recordExit(p)
	log := engine.LogTail(p)
	return &LostError{Node: n.name, Op: "start " + n.name, Reason: c.Reason(), Exit: p.Exit(), At: time.Now(), Log: log[max(0, len(log)-tailLines):]}
}

// newest is the process that was started last, ready or not; nil if there is none.
func (n *node) newest() engine.Node {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.coming
}

// DiskCrash returns the crash that a trigger of a node's disk has caused, by the fault's ID. It
// waits for the end of the node's processes and for the rollback.
func (l *Hold) DiskCrash(node, id int) (crash volume.Crash, fired bool) {
	l.askDisk(node, func(disk *volume.Volume) error {
		for _, c := range disk.Crashes() {
			if c.Fault == id {
				crash, fired = c, true
			}
		}
		return nil
	})
	return crash, fired
}
