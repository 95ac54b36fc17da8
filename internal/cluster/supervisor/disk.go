package supervisor

import (
	"sync"
	"syscall"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/cluster/engine"
)

// A Disk is the part of a [volume.Volume] that bears on a node's processes.
type Disk interface {
	SetFaults([]volume.Fault) error
	Hits(fault int) (int64, error)
	Crashes() []volume.Crash
	ForgetCrashes()
	PowerOff(seed uint64) (volume.Lost, error)
	Await() error
}

// A diskWatch tracks whether a fault has failed a file operation of the current process. Many
// programs exit then, as they should, and some only after the disk has healed.
type diskWatch struct {
	disk Disk // nil if the node has none

	mu     sync.Mutex
	hits   map[int]int64 // last seen, by the ID of each active fault that fails operations
	failed bool
}

// poll looks for new hits. w.mu is held.
func (w *diskWatch) poll() {
	for id, before := range w.hits {
		if now, err := w.disk.Hits(id); err == nil {
			w.hits[id], w.failed = now, w.failed || now > before
		}
	}
}

func (w *diskWatch) setFaults(faults []volume.Fault) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.poll() // a new fault with the same ID resets the count
	if err := w.disk.SetFaults(faults); err != nil {
		return err
	}
	w.poll() // the faults that have just ended may have hit meanwhile
	failing := make(map[int]int64)
	for _, f := range faults {
		if f.Errno != 0 || f.Full {
			failing[f.ID] = w.hits[f.ID]
		}
	}
	w.hits = failing
	return nil
}

// reset disregards the hits so far.
func (w *diskWatch) reset() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.poll()
	w.failed = false
}

func (w *diskWatch) hasFailed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.poll()
	return w.failed
}

// trigger returns how a trigger has crashed a process, after waiting for the disk's rollback. It
// returns "" if none has, or if p is nil.
func (w *diskWatch) trigger(p engine.Node) string {
	if w.disk == nil || p == nil || engine.Alive(p) || p.Exit().Signal != syscall.SIGKILL.String() {
		return ""
	}
	for _, c := range w.disk.Crashes() {
		if c.PID == p.PID() {
			return c.Reason()
		}
	}
	return ""
}
