// Package teardown bounds the time that stopping nodes and removing what they had may take. One
// bound at the top covers every wait below it, also those that nobody expected to last.
package teardown

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/stack"
	"github.com/distkit/dist/runtime/diagnostics"
)

// Slack is how much longer a teardown may take than its nodes have to stop: enough for a busy
// machine, and for two requests to an engine at 30 seconds each. Only tests change it.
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
	self, _ := stack.Goroutine()
	stacks := string(stack.All())
	return &Hang{Stacks: stacks, Failure: diagnostics.Failure{
		Phase: diagnostics.PhaseStop, Code: diagnostics.ClusterTeardown, Op: op, Limit: limit, Details: waits(stacks, self),
	}}
}

// framesShown is how many calls of a goroutine a diagnosis names.
const framesShown = 4

// waits describes the goroutines that Run has started on goroutine root, and their descendants,
// by a dump of all. Each distinct one has a line.
func waits(stacks, root string) (lines []string) {
	header := regexp.MustCompile(`^goroutine (\d+) \[([^\],]*)`)
	creator := regexp.MustCompile(`\ncreated by (\S+) in goroutine (\d+)`)
	frame := regexp.MustCompile(`(?m)^(\S+)\(.*\n\t(.*:\d+)`)
	goroutines := strings.Split(stacks, "\n\n")
	for parents := []string{root}; len(parents) > 0; parents = parents[1:] {
		for _, g := range goroutines {
			h, by := header.FindStringSubmatch(g), creator.FindStringSubmatch(g)
			if h == nil || by == nil || by[2] != parents[0] || by[2] == root && !strings.HasSuffix(by[1], "/teardown.Run") {
				continue
			}
			parents = append(parents, h[1])
			var calls []string
			for _, f := range frame.FindAllStringSubmatch(g, -1) {
				if len(calls) < framesShown && !strings.HasPrefix(f[1], "sync.") && !strings.HasPrefix(f[1], "internal/") {
					calls = append(calls, fmt.Sprintf("%s (%s)", stack.ShortName(f[1]), filepath.Base(f[2])))
				}
			}
			if line := fmt.Sprintf("waits [%s] in %s", h[2], strings.Join(calls, ", from ")); !slices.Contains(lines, line) {
				lines = append(lines, line)
			}
		}
	}
	slices.Reverse(lines) // the innermost wait is the cause
	return lines
}
