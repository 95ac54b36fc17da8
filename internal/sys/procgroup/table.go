package procgroup

import "time"

// An identity names one process. The start time distinguishes it from a later process with the same id.
type identity struct {
	pid   int
	start int64 // Unix time in nanoseconds
}

// A process is a row of the process table.
type process struct {
	identity
	parent, group int
	zombie        bool
	name          string // for messages only
}

// A claim is what is known about a node's processes.
type claim struct {
	leader identity          // the first process, whose id is also the group's id
	strays map[identity]bool // descendants that have been seen outside the group
	until  time.Time         // until this time, the group's id cannot have been reused
}

// ownsGroup reports whether the process group with the leader's id is still the node's.
// POSIX does not reuse a process id while a group has it, so one process that is
// known to be the node's vouches for its whole group.
func (c claim) ownsGroup(table []process) bool {
	vouched := false
	for _, p := range table {
		if p.pid == c.leader.pid {
			return p.identity == c.leader
		}
		if p.group == c.leader.pid && p.start >= c.leader.start && p.start <= c.until.UnixNano() {
			vouched = true
		}
	}
	return vouched
}

// members returns the live processes of the node.
func (c claim) members(table []process) (live []process) {
	ours := make(map[int]bool) // ids of processes and of groups
	if c.ownsGroup(table) {
		ours[c.leader.pid] = true
	}
	for known := -1; known != len(ours); { // the table is in no particular order
		known = len(ours)
		for _, p := range table {
			if c.strays[p.identity] || ours[p.parent] || ours[p.group] {
				ours[p.pid] = true
			}
		}
	}
	for _, p := range table {
		if ours[p.pid] && !p.zombie {
			live = append(live, p)
		}
	}
	return live
}
