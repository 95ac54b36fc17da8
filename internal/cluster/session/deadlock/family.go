package deadlock

import (
	"slices"

	"github.com/distkit/dist/internal/failure/stack"
)

const trialStart stack.Symbol = "harness.(*Trial).start"

// isTest reports whether a goroutine is the one that a test, a subtest or a trial runs on.
func isTest(g stack.Goroutine) bool {
	return g.Creator.Function == "testing.(*T).Run" || g.Creator.Is(trialStart)
}

// OfTest returns the goroutines that may work for a test, with the test's own first. It leaves out only those of tests and trials
// that run beside it, and the tests that enclose it, which wait for it. depth is 1 for a top-level test, 2 for its subtests, and so
// on. caller is the ID of the goroutine that has called Require. The result is nil if that does not lead to the test, as in a benchmark.
func OfTest(all []stack.Goroutine, depth int, caller string) []stack.Goroutine {
	byID := make(map[string]stack.Goroutine, len(all))
	for _, g := range all {
		byID[g.ID] = g
	}
	// testsAbove lists the tests that a goroutine descends from, the innermost first, as far as its ancestors still exist.
	testsAbove := func(id string) (tests []string) {
		for g, ok := byID[id]; ok; g, ok = byID[g.Parent] {
			if isTest(g) {
				tests = append(tests, g.ID)
			}
		}
		return tests
	}
	line := testsAbove(caller)
	if len(line) > depth { // a subtest has passed its parent's T to Require
		line = line[len(line)-depth:]
	}
	if len(line) == 0 {
		return nil
	}
	own, enclosing := line[0], line[1:]
	family := []stack.Goroutine{byID[own]}
	for _, g := range all {
		tests := testsAbove(g.ID)
		isRelated := len(tests) == 0 || slices.Contains(tests, own) || slices.Contains(enclosing, tests[0])
		if isRelated && !slices.Contains(line, g.ID) {
			family = append(family, g)
		}
	}
	return family
}
