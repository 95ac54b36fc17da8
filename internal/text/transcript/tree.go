package transcript

import (
	"iter"
	"slices"
	"strings"
)

// This file searches and joins transcripts. A name may occur more than once in one, as when TestMain runs the tests twice, or when a
// package and its external tests both have a function of that name.

// Contains reports whether a test is another, or one of its parents. The name "" contains all.
func Contains(test, other string) bool {
	return test == "" || test == other || strings.HasPrefix(other, test+"/")
}

// Top returns the name of the top-level test that contains a test.
func Top(name string) string {
	top, _, _ := strings.Cut(name, "/")
	return top
}

// All yields the subtests of t at all levels, in the order in which they are printed, each before its own.
func (t *Test) All() iter.Seq[*Test] {
	return func(yield func(*Test) bool) { t.walk(yield) }
}

func (t *Test) walk(yield func(*Test) bool) bool {
	return !slices.ContainsFunc(t.Acts, func(a Act) bool { return a.Subtest != nil && !(yield(a.Subtest) && a.Subtest.walk(yield)) })
}

// Innermost returns the subtests of t, at any level, that meet a condition which none of their own subtests does.
func (t *Test) Innermost(meets func(*Test) bool) (tests []*Test) {
	for _, a := range t.Acts {
		if a.Subtest == nil {
			continue
		}
		if inner := a.Subtest.Innermost(meets); inner != nil {
			tests = append(tests, inner...)
		} else if meets(a.Subtest) {
			tests = append(tests, a.Subtest)
		}
	}
	return tests
}

// IsRunning reports whether the test had not ended when the output did, and was not waiting for its turn among parallel tests.
func (t *Test) IsRunning() bool { return t.Verdict == "" && !t.IsPaused }

// Find returns all runs of a subtest of t as one, which has failed if any has. It returns nil if there was none.
func (t *Test) Find(name string) (found *Test) {
	for _, a := range t.Acts {
		run := a.Subtest
		if run != nil && run.Name != name && Contains(run.Name, name) {
			run = run.Find(name)
		}
		switch {
		case run == nil || run.Name != name:
		case found == nil:
			found = new(*run)
		default:
			found.Acts, found.Elapsed = slices.Concat(found.Acts, run.Acts), found.Elapsed+run.Elapsed
			if !found.HasFailed() && run.Verdict != Skip {
				found.Verdict = run.Verdict
			}
		}
	}
	return found
}

// Graft returns a copy of t that has another run of a test that t contains, instead of its own runs of that test.
func (t *Test) Graft(run *Test) *Test {
	if run.Name == t.Name {
		return run
	}
	grafted := *t
	grafted.Acts = nil
	isPlaced := false
	for _, a := range t.Acts {
		if a.Subtest != nil && Contains(a.Subtest.Name, run.Name) {
			if isPlaced && a.Subtest.Name == run.Name {
				continue
			} else if !isPlaced {
				a.Subtest, isPlaced = a.Subtest.Graft(run), true
			}
		}
		grafted.Acts = append(grafted.Acts, a)
	}
	if !isPlaced {
		grafted.Acts = append(grafted.Acts, Act{Subtest: run})
	}
	return &grafted
}
