package bootstrap

import (
	"slices"
	"strings"

	"github.com/distkit/dist/requirement"
)

// A Set has the plans of one test binary: the package's plan, and the plan of its external tests. The zero Set is empty. Add and
// Outdated are not safe for concurrent use.
type Set struct {
	plans      []requirement.Plan
	directives map[string]map[string]directive // by file and test; see Outdated
}

// Add adds a plan.
func (s *Set) Add(p requirement.Plan) { s.plans = append(s.plans, p) }

// All returns the plans in the order in which they were added.
func (s *Set) All() []requirement.Plan { return s.plans }

// Tests returns the tests of all plans.
func (s *Set) Tests() (tests []requirement.Test) {
	for _, p := range s.plans {
		tests = append(tests, p.Tests...)
	}
	return tests
}

// ConfigFile returns the distributed.toml that existed when the bootstrap was generated.
func (s *Set) ConfigFile() string {
	for _, p := range s.plans {
		if p.Config != "" {
			return p.Config
		}
	}
	return ""
}

// Package is the import path of the package under test.
func (s *Set) Package() string {
	for _, p := range s.plans {
		return strings.TrimSuffix(p.Package, "_test")
	}
	return ""
}

// Find finds a test's entry in the plans.
func (s *Set) Find(test string) (requirement.Test, bool) {
	for _, p := range s.plans {
		for _, t := range p.Tests {
			if t.Name == test {
				return t, true
			}
		}
	}
	return requirement.Test{}, false
}

// OwnMain reports whether the package has a TestMain that is not generated.
func (s *Set) OwnMain() bool {
	return slices.ContainsFunc(s.plans, func(p requirement.Plan) bool { return p.OwnMain })
}
