package lineage

import (
	"math"
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/host"
)

// A Census assigns processes to nodes. It caches its answers by process id, so
// use it for one pass and then drop it. It is not safe for concurrent use.
type Census struct {
	firsts map[int]int // this map and the next map to the index of a node
	marks  map[Mark]int
	owners map[int]int // cached answers; the constant nobody for a process that belongs to no node

	oldest time.Duration // no process that started earlier is a descendant
}

const nobody = -1

// Of returns a census of the nodes with the given first processes. An entry of 0
// or less stands for a node that is down.
func Of(firsts ...int) *Census {
	c := newCensus()
	c.oldest = math.MaxInt64
	for node, pid := range firsts {
		if pid <= 0 {
			continue
		}
		c.firsts[pid] = node
		p, ok := host.Stat(pid)
		c.oldest = min(c.oldest, p.Start)
		if !ok {
			continue
		}
		// Ignore a mark or ID that a node has merely inherited from an enclosing run: its siblings have it too.
		if mark := MarkOn(pid); mark != 0 && mark != MarkOn(p.PPID) {
			c.marks[mark] = node
		} else if id, ok := host.Variable(pid, Env); ok && id != os.Getenv(Env) {
			c.marks[MarkFor(id)] = node
		}
	}
	return c
}

func newCensus() *Census {
	return &Census{firsts: make(map[int]int), marks: make(map[Mark]int), owners: make(map[int]int)}
}

// Owner returns the node that a process belongs to, as an index into the arguments of [Of].
func (c *Census) Owner(pid int) (node int, ok bool) {
	if node, ok = c.firsts[pid]; ok {
		return node, true
	}
	if node, ok = c.owners[pid]; !ok {
		c.owners[pid] = nobody // breaks a cycle of parents, which reused ids could fake
		node = c.examine(pid)
		c.owners[pid] = node
	}
	return node, node != nobody
}

func (c *Census) examine(pid int) int {
	p, ok := host.Stat(pid)
	if !ok || p.Start < c.oldest {
		return nobody
	}
	if node, ok := c.firsts[p.PGRP]; ok {
		return node
	}
	if node, ok := c.marks[MarkOn(pid)]; ok {
		return node
	}
	if node, ok := c.Owner(p.PPID); ok {
		return node
	}
	if id, ok := host.Variable(pid, Env); ok {
		if node, ok := c.marks[MarkFor(id)]; ok && sameUser(pid) {
			return node
		}
	}
	return nobody
}

func sameUser(pid int) bool {
	var st unix.Stat_t
	return unix.Stat("/proc/"+strconv.Itoa(pid), &st) == nil && int(st.Uid) == os.Geteuid()
}

// Processes returns the live processes of the node with the given first process, including that process. It examines every
// process on the machine, and fails if /proc cannot be listed.
func Processes(first int) ([]int, error) {
	all, err := host.PIDs()
	c := Of(first)
	var pids []int
	for _, pid := range all {
		if _, ok := c.Owner(pid); ok && Alive(pid) {
			pids = append(pids, pid)
		}
	}
	return pids, err
}

// Alive reports whether a process exists and is not just a zombie: not every container has an init that reaps orphans.
func Alive(pid int) bool {
	p, ok := host.Stat(pid)
	return ok && (!p.Zombie() || p.Threads > 1)
}
