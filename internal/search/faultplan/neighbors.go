package faultplan

import (
	"slices"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/fault/preempt/sitename"
	"github.com/distkit/dist/internal/text/plural"
)

// A Neighbor is a variant of a plan. It differs in a detail that an edit of the system under test may shift, such as the position
// of a file operation.
type Neighbor struct {
	Plan
	Change string // "crashed 1 file operation later"
}

// maxShifts is how many other crash points are neighbors. File operations come in cycles, such as create, write, sync, rename and
// sync. Five in a row cover each part of such a cycle, however far an edit has moved it.
const maxShifts = 4

// maxNeighbors bounds the time of a replay whose functions have many sites.
const maxNeighbors = 40

// Neighbors returns the neighbors of a plan, nearest first. They catch a fix that only moves a bug.
//
// Given the program's sites, each one in the plan's functions yields a neighbor. Preempting anywhere in a function mostly
// parks a goroutine at its first site, which is outside a window that a fix has narrowed.
func (p Plan) Neighbors(sites ...string) (all []Neighbor) {
	seen := map[string]bool{p.Key(): true}
	add := func(change string, edit func(*Step)) {
		n := Neighbor{p, change}
		n.Steps = slices.Clone(p.Steps)
		for i := range n.Steps {
			edit(&n.Steps[i])
		}
		if key := n.Key(); !seen[key] {
			seen[key] = true
			all = append(all, n)
		}
	}
	for by := 1; by <= maxShifts; by++ {
		operations := "crashed " + plural.Of(by, "file operation")
		add("crashed at the "+plural.Ordinal(by)+" operation on the crash point's file", func(s *Step) { s.unname(by) })
		add(operations+" later", func(s *Step) { s.shift(by) })
		add(operations+" earlier", func(s *Step) { s.shift(-by) })
	}
	all = all[:min(len(all), maxShifts)]
	add("preempted anywhere in the plan's functions and their callers", func(s *Step) { s.widen(true) })
	add("preempted anywhere in the plan's functions", func(s *Step) { s.widen(false) })
	functions := make(map[string]bool)
	for _, s := range p.Steps {
		for _, site := range s.Sites {
			functions[sitename.Function(site)] = true
		}
	}
	for _, site := range sites {
		if functions[sitename.Function(site)] && len(all) < maxNeighbors {
			add("preempted at "+sitename.Brief(site), func(s *Step) { s.move(site) })
		}
	}
	return append(all, p.widerYields()...)
}

// yieldTries is how many neighbors each wider set of yields has. Yields are random, so one try would show little.
const yieldTries = 8

// widerYields returns the neighbors that yield at more sites than the plan does. An edit may have moved or renamed its own.
func (p Plan) widerYields() (all []Neighbor) {
	if len(p.Yields) == 0 {
		return nil
	}
	nearby := Neighbor{p, "yielded anywhere in the plan's functions"}
	nearby.Yields = nil
	for _, site := range p.Yields {
		nearby.Yields = append(nearby.Yields, sitename.Function(site))
	}
	anywhere := Neighbor{p, "yielded anywhere"}
	anywhere.Yields = nil
	return slices.Repeat([]Neighbor{nearby, anywhere}, yieldTries)
}

// move replaces the step's sites in the function of another site with that one.
func (s *Step) move(to string) {
	s.Sites = slices.Clone(s.Sites)
	for i, site := range s.Sites {
		if sitename.Function(site) == sitename.Function(to) {
			s.Sites[i] = sitename.WithCaller(to, sitename.Caller(site))
		}
	}
	s.Sites = slices.Compact(s.Sites)
}

// unname replaces the step's crash point, which a fix may remove or rename, with a position. If shrinking has shown which function
// matters, only its operations count.
func (s *Step) unname(at int) {
	if s.Args.Point != "" {
		s.Args = fault.Args{Files: point.File(s.Args.Point), Point: point.Function(s.Args.Point), At: int64(at)}
	}
}

// shift moves the file operation that the step waits for, if it counts them.
func (s *Step) shift(by int) {
	if s.Args.At > 0 && s.Args.Point == "" {
		s.Args.At = max(s.Args.At+int64(by), 1)
	}
}

// widen replaces the step's sites with their functions.
func (s *Step) widen(callers bool) {
	var wider []string
	for _, site := range s.Sites {
		wider = append(wider, sitename.Widen(site))
		if caller := sitename.Caller(site); callers && caller != "" {
			wider = append(wider, caller)
		}
	}
	slices.Sort(wider)
	s.Sites = slices.Compact(wider)
}
