package process

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/lineage"
)

// sweep kills the processes of this user whose environment, or whose mark, says that
// they are of a family, and says what they were.
func sweep(of family) []string {
	var found []string
	// Until a look finds nothing: what is killed may just have forked.
	for range 10 {
		killed := sweepOnce(of)
		if len(killed) == 0 {
			break
		}
		found = append(found, killed...)
	}
	return found
}

func sweepOnce(of family) (killed []string) {
	self := os.Getpid()
	pids, _ := host.PIDs()
	for _, pid := range pids {
		if pid == self || !of.has(pid) {
			continue
		}
		if what, ok := of.kill(pid); ok {
			killed = append(killed, what)
		}
	}
	return killed
}

// findProcesses says what sweep would kill.
func findProcesses(of family) (found []string) {
	pids, _ := host.PIDs()
	for _, pid := range pids {
		if pid != os.Getpid() && of.has(pid) {
			found = append(found, describe(pid))
		}
	}
	return found
}

// Descendants are the processes that this node has started, or those have, whoever
// is their parent by now: in its process group, or with its id in their environment.
// It looks at every process on the machine.
func (c *Child) Descendants() (found []int) {
	pids, _ := host.PIDs()
	own := ofNodes(c.id)
	self, group := os.Getpid(), unix.Getpgrp()
	for _, pid := range pids {
		if pid != self && (livesIn(group, pid) || own.has(pid)) {
			found = append(found, pid)
		}
	}
	return found
}

// A family is what a run, or some nodes, have started, and what that has started.
type family struct {
	named  func(id string) bool
	marked func(mark lineage.Mark) bool
}

func ofRun(run string) family {
	return family{
		named:  func(id string) bool { return strings.HasPrefix(id, run+"/") },
		marked: func(mark lineage.Mark) bool { return mark.SameRun(lineage.MarkFor(run)) },
	}
}

func ofNodes(ids ...string) family {
	marks := make([]lineage.Mark, len(ids))
	for i, id := range ids {
		marks[i] = lineage.MarkFor(id)
	}
	return family{
		named:  func(id string) bool { return slices.Contains(ids, id) },
		marked: func(mark lineage.Mark) bool { return slices.Contains(marks, mark) },
	}
}

// kill ends one process and returns when it is gone, or nearly.
func (f family) kill(pid int) (what string, ok bool) {
	p, ok := lineage.Find(pid)
	if !ok || !f.has(pid) { // another process by now
		return "", false
	}
	what = describe(pid)
	if err := p.Signal(unix.SIGKILL); err != nil {
		fmt.Fprintf(os.Stderr, "dist: clean up: %v\n", err)
		return "", false
	}
	p.Await(time.Now().Add(time.Second))
	return what, true
}

// has reports whether a process is of the family. Nothing can be read of other users'
// processes; root's own rule is to leave alone what runs as somebody else, unless it has the mark:
// a program can run as another user ("user" in distributed.toml), and so does what it has started.
func (f family) has(pid int) bool {
	// What has ended keeps its limits until it is reaped.
	mark := lineage.MarkOn(pid)
	marked := mark != 0 && f.marked(mark) && lineage.Alive(pid)
	if !marked {
		if id, ok := host.Variable(pid, envRun); !ok || !f.named(id) {
			return false
		}
	}
	var st unix.Stat_t
	return unix.Stat("/proc/"+strconv.Itoa(pid), &st) == nil && (int(st.Uid) == os.Geteuid() || marked && os.Geteuid() == 0)
}

func describe(pid int) string { return describeCommand(pid, host.Arguments(pid)) }
