// Package teardown limits the time spent stopping nodes and removing their resources. One timeout
// at the top covers every wait below it, including waits that were not expected to block.
package teardown

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/runtime/diagnostics"
)

// Slack is how much a teardown may exceed its nodes' stop timeout: enough for a busy machine, and for two requests to an engine
// at 30 seconds each. Only tests change it.
var Slack = time.Minute

// A Hang is a teardown that was given up.
type Hang struct {
	Failure diagnostics.Failure // its details say where the teardown waits
	Stacks  string              // of all goroutines
}

// Run calls f on a new goroutine, and returns nil when f returns. After limit plus Slack it
// returns a Hang instead, and leaves f running. op says what f does: "stop cluster kv-1".
func Run(op string, limit time.Duration, f func()) *Hang {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	limit += Slack
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-done:
		return nil
	case <-timer.C:
	}
	stacks := string(stack.All())
	return &Hang{Stacks: stacks, Failure: diagnostics.Failure{
		Phase: diagnostics.PhaseStop, Code: diagnostics.ClusterTeardown, Op: op, Limit: limit, Details: waits(stack.Parse(stacks), stack.ID()),
	}}
}

// framesShown is how many calls of a goroutine a diagnosis names.
const framesShown = 4

const runFrame stack.Symbol = "teardown.Run"

// waits describes the goroutines that Run has started from goroutine root, and their descendants, given a dump of all
// goroutines. It returns one line for each distinct wait.
func waits(goroutines []stack.Goroutine, root string) (lines []string) {
	for parents := []string{root}; len(parents) > 0; parents = parents[1:] {
		for _, g := range goroutines {
			if g.Parent != parents[0] || g.Parent == root && !g.Creator.Is(runFrame) {
				continue
			}
			parents = append(parents, g.ID)
			var calls []string
			for _, f := range g.Frames {
				if len(calls) < framesShown && f.Package() != "sync" && !f.IsRuntime() {
					calls = append(calls, fmt.Sprintf("%s (%s)", stack.ShortName(f.Function), f.Place()))
				}
			}
			if line := fmt.Sprintf("waits [%s] in %s", g.State(), strings.Join(calls, ", from ")); !slices.Contains(lines, line) {
				lines = append(lines, line)
			}
		}
	}
	slices.Reverse(lines) // the innermost wait is the cause
	return lines
}
