package watchdog

import (
	"fmt"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/dump"
	"github.com/distkit/dist/runtime/manager"
)

// -timeout ends a test binary by a panic, which prints its own goroutines and
// none of the nodes'. So they are asked before, while there is somebody to ask.
const (
	hungPart = 10 // of the time of the test binary, the part kept for asking
	hungMost = 5 * time.Second
	// Nodes beside the test compete for the processor to answer.
	hungPerNode = 20 * time.Millisecond
)

// LogLines is how many lines of its log are shown for a node that answers.
const LogLines = 5

// Schedule is when, of a test binary's time, the nodes of a test that still runs
// are asked what they do, how long they have to answer, and how long those that do
// not have to print their goroutines instead. What is left then is for telling.
func Schedule(begin, deadline, now time.Time, nodes int) (after, answer, quit time.Duration) {
	total, left := deadline.Sub(begin), deadline.Sub(now)
	margin := min(total/hungPart, hungMost) + time.Duration(nodes)*hungPerNode
	margin = max(min(margin, left/2), 0)
	quit = min(dump.QuitTime, margin/3)
	return left - margin, margin - 2*quit, quit
}

// Describe summarizes the dumps of the nodes, the test's obstacles, and where the test process is blocked according to its own stacks.
func Describe(dumps []dump.Dump, obstacles []string, own string) string {
	var b strings.Builder
	pending := 0
	for _, d := range dumps {
		pending += len(d.Pending)
		for _, line := range d.Lines() {
			b.WriteString("    " + line + "\n")
		}
	}
	for _, line := range obstacles {
		b.WriteString("    " + line + "\n")
	}
	if waits := dump.Waits(own); pending == 0 && len(waits) > 0 {
		fmt.Fprintf(&b, "    the test is blocked in %s\n", strings.Join(waits, ", and in "))
	} else if pending == 0 {
		b.WriteString("    the test is not blocked in a call: see its own goroutines for what it is waiting on\n")
	}
	return b.String() + adviseServer(own)
}

// StacksFile is all of the dumps, for a file.
func StacksFile(h *manager.Lease, dumps []dump.Dump) []byte {
	var b strings.Builder
	fmt.Fprintf(&b, "%s, cluster %s, %s\n", h.Test(), h.ID, time.Now().Format(time.RFC3339Nano))
	for _, d := range dumps {
		fmt.Fprintf(&b, "\n===== %s\n\n%s\n", strings.Join(d.Lines(), "\n"), d.Stacks)
	}
	return []byte(b.String())
}
