package search

import (
	"maps"
	"slices"

	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/search/faultplan"
)

// coverage sums up what trials have tested.
type coverage struct {
	Totals
	planned flags          // the kinds and actions that had a step
	offered flags          // the actions that the test has defined
	idle    map[int]int    // by step index: the number of trials in which the step did not hit
	whyIdle map[int]string // by step index: the last reason
	adapted flags
}

func newCoverage() coverage {
	return coverage{Totals: NewTotals(), idle: map[int]int{}, whyIdle: map[int]string{}, planned: flags{}, offered: flags{}, adapted: flags{}}
}

func (c *coverage) cover(o Outcome) {
	r := o.Result
	c.Add(Totals{Operations: r.Operations, Outage: r.Outage, Hits: r.Hits, Points: r.Points[point.Anywhere], EvidenceItems: c.admit(evidenceOf(o)), Sometimes: r.Sometimes, Reached: r.Reached})
	for _, action := range r.Space.Actions {
		c.offered.set(faultplan.ActionKey(action))
	}
	for _, step := range r.Plan.Steps {
		if step.Kind == faultplan.Wait {
			continue
		}
		c.Hits[step.Name()] += 0 // also if its trigger never fired
		c.planned.set(step.Name())
	}
	for i, step := range r.Steps {
		if step.Note() != "" {
			c.idle[i]++
			c.whyIdle[i] = step.Note()
		}
	}
	for kind, n := range r.Hits {
		if n < 0 {
			c.Uncounted.set(kind)
		}
	}
	c.adapted.set(r.Adapted...)
	c.Limits.set(r.Limits...)
	for _, request := range r.Simulation.Faked {
		c.Limits.set("a simulation fakes " + request)
	}
}

// flags records, for each name, whether a condition has held at least once.
type flags map[string]bool

func (f flags) set(names ...string) {
	for _, name := range names {
		f[name] = true
	}
}

func (f flags) merge(other flags) {
	for name, held := range other {
		f[name] = f[name] || held
	}
}

// names returns, sorted, the names whose flag equals held.
func (f flags) names(held bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f)), func(name string) bool { return f[name] != held })
}
