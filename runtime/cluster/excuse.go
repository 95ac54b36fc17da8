package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/program"
	"github.com/distkit/dist/runtime/volume"
)

// excused reports whether a fault of the test accounts for the exit of a process.
func (n *node) excused(p engine.Node) bool {
	_, triggered := n.crashOf(p)
	return triggered || n.hurt.excuses(n.disk, p) || n.group.Program != nil && program.EndedByFailpoint(p)
}

// explainDisk records that the last process was expected to exit, if its disk has failed it.
func (n *node) explainDisk() {
	if p, running := n.lives.Now(); p != nil && !running && n.lives.Asked() == "" && n.hurt.excuses(n.disk, p) {
		why := n.hurt.cause()
		n.lives.Explain(p, "ended after "+why)
		exit := p.Exit()
		how := cmp.Or(diagnostics.Printable(engine.LastPanic(p)), exit.String())
		n.mu.Lock()
		defer n.mu.Unlock()
		n.notes = append(n.notes, fmt.Sprintf("%s (pid %d) exited after %s, which is tolerated: %s", n.name, p.PID(), why, how))
	}
}

// hurt tracks whether a disk fault has failed an operation of a node's current process. Many
// programs exit then, as they should, and perhaps only after the disk has healed.
type hurt struct {
	mu      sync.Mutex
	hits    map[int]int64 // last seen, by the ID of each active fault that fails operations
	process engine.Node   // nil while it starts
	failed  bool
	final   bool // the process has exited: later hits are not its own
	damaged bool // the node's files are: each process that starts on them has failed already
}

func (h *hurt) setDamaged(damaged bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.damaged = damaged
}

// cause says what excuses an exit.
func (h *hurt) cause() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.damaged {
		return "its files had been damaged"
	}
	return "its disk had failed"
}

// poll looks for new hits. h.mu is held.
func (h *hurt) poll(disk *volume.Volume) {
	exited := h.process != nil && !engine.Alive(h.process)
	for id, before := range h.hits {
		if now, err := disk.Hits(id); err == nil {
			h.hits[id] = now
			h.failed = h.failed || now > before && !h.final
		}
	}
	h.final = exited
}

// setFaults replaces the faults of the disk.
func (h *hurt) setFaults(disk *volume.Volume, faults []volume.Fault) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.poll(disk) // a new fault with the same ID resets the count
	if err := disk.SetFaults(faults); err != nil {
		return err
	}
	// The poll covers the new faults, too: one may have ended the process already, and no later hit counts.
	failing := make(map[int]bool)
	if h.hits == nil {
		h.hits = make(map[int]int64)
	}
	for _, f := range faults {
		if f.Errno != 0 || f.Full {
			failing[f.ID] = true
			if _, known := h.hits[f.ID]; !known {
				h.hits[f.ID] = 0
			}
		}
	}
	h.poll(disk)
	maps.DeleteFunc(h.hits, func(id int, _ int64) bool { return !failing[id] })
	return nil
}

// reset discounts the hits so far. p is nil for a process that is about to start.
func (h *hurt) reset(disk *volume.Volume, p engine.Node) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.poll(disk)
	h.process, h.failed, h.final = p, h.damaged, false
}

// begin notes the process that has started since reset.
func (h *hurt) begin(p engine.Node) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.process = p
}

func (h *hurt) excuses(disk *volume.Volume, p engine.Node) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.process != p {
		return false
	}
	if !h.final {
		h.poll(disk)
	}
	return h.failed
}

// takeNotes returns a line for each exit that was excused since the last call.
func (n *node) takeNotes() (notes []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	notes, n.notes = n.notes, nil
	return slices.Compact(notes) // two goroutines may have noticed at once
}
