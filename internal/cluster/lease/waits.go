package lease

import (
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
)

// Waits is a snapshot of the calls and the barrier waits in progress. Taking it asks no node.
type Waits struct {
	// Epoch changes whenever a call or a wait begins or ends.
	Epoch    uint64
	Barriers []Barrier   // those at which somebody waits, by group and name
	Nodes    []NodeWaits // by index over all groups
	Test     int         // how many goroutines of the test wait at barriers
	Deadline bool        // a call or a wait has a deadline
}

// NodeWaits is what is in progress on one node.
type NodeWaits struct {
	Calls    int  // that have not returned
	Barriers int  // how many of its goroutines wait at barriers
	Frozen   bool // it is paused or down, so it runs no code
}

// A Barrier is a barrier at which somebody waits.
type Barrier struct {
	Group    string
	Observed bool   // the test waits for it, without having joined it
	Hint     string // suggests a similar name; may be empty
	nodeproto.BarrierError
}

// Lines says who waits at each barrier, who is missing, and why.
func (w Waits) Lines() (lines []string) {
	for _, b := range w.Barriers {
		head, _, _ := strings.Cut(b.Error(), "\n")
		if b.Observed {
			head += "; the test is waiting for them"
		}
		if b.Group != "" {
			head = fmt.Sprintf("group %s, %s", b.Group, head)
		}
		if b.Hint != "" {
			head += "; " + b.Hint
		}
		lines = append(lines, head)
		for rest := slices.Clone(b.Missing); len(rest) > 0; {
			reason := rest[0].Reason
			var names []string
			for _, m := range rest {
				if m.Reason == reason {
					names = append(names, m.Node)
				}
			}
			lines = append(lines, "    "+strings.Join(names, ", ")+": "+reason)
			rest = slices.DeleteFunc(rest, func(m nodeproto.Missing) bool { return m.Reason == reason })
		}
	}
	return lines
}
