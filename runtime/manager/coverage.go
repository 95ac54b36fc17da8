package manager

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
)

// counted returns the ids of the processes that have written their coverage into a
// directory. none reports that there is not even a file that lists the statements.
func counted(dir string) (pids map[string]bool, none bool) {
	pids, none = make(map[string]bool), true
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		// covmeta.HASH and covcounters.HASH.PID.NANOSECONDS, see internal/coverage of
		// Go.
		parts := strings.Split(e.Name(), ".")
		if parts[0] == "covmeta" {
			none = false
		}
		if len(parts) == 4 && parts[0] == "covcounters" {
			pids[parts[2]] = true
		}
	}
	return pids, none
}

// programOf is the program that a node runs; "" for the test binary.
func (l *Lease) programOf(node string) string {
	i := slices.IndexFunc(l.Nodes, func(n *Node) bool { return n.Name() == node })
	return l.Nodes[i].Program()
}

// uncovered says whose coverage is lost, of the processes that have ended.
func (l *Lease) uncovered(ended []lease.Process) (notes []string) {
	r := &l.Request
	built := func(program string) bool { // by dist, and for coverage
		p := r.Config.Programs[program]
		if r.ProgramCoverDir == "" || p == nil || p.Package == "" || p.Failpoints {
			return false
		}
		_, version := p.Source()
		return version == "" // lines of another version would mix with present ones
	}
	if l.held.Remote {
		for _, n := range l.Nodes {
			if built(n.Program()) {
				notes = append(notes, fmt.Sprintf("coverage of %s (pid %d) is lost: cluster %s was already up, and its program was not built for coverage (go tool distkit down %s stops the cluster)", n.Name(), n.info.PID, l.ID, l.ID))
			}
		}
		return notes
	}
	binaries, none := map[string]bool{}, false
	if r.CoverDir != "" {
		binaries, none = counted(r.CoverDir)
	}
	programs := map[string]bool{}
	if slices.ContainsFunc(l.Programs(), built) {
		programs, _ = counted(r.ProgramCoverDir)
	}
	for _, p := range ended {
		pid, program := strconv.Itoa(p.PID), l.programOf(p.Node)
		switch {
		case program == "" && r.CoverDir != "" && !binaries[pid] && !(none && p.Exit.Code == 0): // or its package has no statements
			notes = append(notes, fmt.Sprintf("coverage of %s (pid %d) is lost: a process writes its coverage only when it exits by itself, and this process ended by %v", p.Node, p.PID, &p.Exit))
		case program != "" && built(program) && !programs[pid]:
			notes = append(notes, fmt.Sprintf("coverage of %s (pid %d) is lost: %s writes its coverage when main returns or os.Exit is called, not when a signal ends the process", p.Node, p.PID, program))
		}
	}
	return notes
}

// unprofiled says which processes have ended without writing the profiles that the test
// binary's flags ask for.
func (l *Lease) unprofiled(ended []lease.Process) (notes []string) {
	for _, p := range ended {
		if l.Request.Profiled && l.programOf(p.Node) == "" && p.Exit.Code != 0 && p.Exit.Code != nodeproto.ExitRace {
			notes = append(notes, fmt.Sprintf("profiles of %s (pid %d) are lost: a node writes its profiles when the test ends or stops it, and this node ended by %v", p.Node, p.PID, &p.Exit))
		}
	}
	return notes
}
