//go:build unix && !linux

package process

import (
	"fmt"
	"maps"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/distkit/dist/internal/sys/procgroup"
)

// A tree is all processes of a node.
type tree = *procgroup.Group

const kernelKills = false // see tree_linux.go

// records returns the subdirectory of a run's directory that has the records of its process groups.
func records(dir string) string { return filepath.Join(dir, ".groups") }

// follow is called when the node's first process has started. From then on the reaper knows of it.
func (n *node) follow() {
	if n.tree == nil { // a program already has a tree, from its gate
		n.tree = procgroup.Follow(n.PID(), records(n.runDir))
	}
}

// killDescendants is for a node that is about to kill its own group. The reaper would not recognize the children that have left
// the group once their parent is gone.
func killDescendants() {
	signal.Ignore(syscall.SIGHUP) // an orphaned group gets SIGHUP if one of its processes is stopped
	procgroup.Follow(os.Getpid(), "").Kill()
}

// watchGroups returns when the reaper's pipe is closed.
func watchGroups(pipe int, dir string) { procgroup.Watch(pipe, records(dir)) }

// killGroups kills the remaining nodes of the run whose directory is dir.
func killGroups(dir string) {
	if err := procgroup.KillRecorded(records(dir)); err != nil {
		fmt.Fprintf(os.Stderr, "dist: clean up: %v\n", err)
	}
}

// recordedGroups says what killGroups would kill.
func recordedGroups(dir string) (found []string) {
	if dir == "" {
		return nil
	}
	names := procgroup.Recorded(records(dir))
	for _, pid := range slices.Sorted(maps.Keys(names)) {
		found = append(found, describeCommand(pid, []string{names[pid]}))
	}
	return found
}
