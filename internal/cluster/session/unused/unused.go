// Package unused finds the variables that the user has set, and that no test of this binary has acted on.
package unused

import (
	"fmt"
	"os"
	"slices"
	"sync/atomic"

	"github.com/distkit/dist/internal/text/inert"
)

// A Variable applies only to some kinds of test.
type Variable struct {
	name  string
	needs string   // completes "it is for"
	quiet []string // the values that ask for nothing, or whose lack of effect is reported elsewhere
	used  atomic.Bool
}

const campaigns = "searches (explore.Run) and simulated tests"

// The variables.
var (
	Explore  = &Variable{name: "DIST_EXPLORE", needs: campaigns, quiet: []string{"0"}}
	Shrink   = &Variable{name: "DIST_EXPLORE_SHRINK", needs: campaigns}
	Parallel = &Variable{name: "DIST_EXPLORE_PARALLEL", needs: campaigns}
	With     = &Variable{name: "DIST_WITH", needs: "simulated tests"}
	Without  = &Variable{name: "DIST_WITHOUT", needs: "simulated tests"}
	Known    = &Variable{name: "DIST_KNOWN", needs: "simulated tests"}
	Failures = &Variable{name: "DIST_EXPLORE_FAILURES", needs: "tests that call explore.Run"}
	Simulate = &Variable{name: "DIST_SIMULATE", needs: "searches, and tests with the word simulate; DIST_SIMULATE=all simulates the others too", quiet: []string{"off", "all", "all,twice"}}
	Seed     = &Variable{name: "DIST_SEED", needs: "tests that make random choices through dist, or are simulated"}
	Crash    = &Variable{name: "DIST_CRASH", needs: "explore.Crashes and explore.DiskErrors"}
	Exchange = &Variable{name: "DIST_EXCHANGE", needs: "explore.Exchanges and explore.Interleavings, in the test that a failure has named"}

	all = []*Variable{Explore, Shrink, Parallel, With, Without, Known, Failures, Simulate, Seed, Crash, Exchange}
)

// Use records that a test acts on the variable, if it is set.
func (v *Variable) Use() { v.used.Store(true) }

var hasTests atomic.Bool

// NoteTest records that a distributed test runs. It reads the variables, so that Go's test cache does not hide the lines of Report.
func NoteTest() {
	if hasTests.CompareAndSwap(false, true) {
		for _, v := range all {
			os.Getenv(v.name)
		}
	}
}

// Report returns a line for each variable that has had no effect. It returns none if no distributed test has run, as in the
// packages that -run is not meant for.
func Report() (lines []string) {
	if !hasTests.Load() {
		return nil
	}
	for _, v := range all {
		if value := os.Getenv(v.name); value != "" && !v.used.Load() && !slices.Contains(v.quiet, value) {
			lines = append(lines, inert.Line(fmt.Sprintf("dist: %s=%s has affected no test of this package: it is for %s", v.name, value, v.needs)))
		}
	}
	return lines
}
