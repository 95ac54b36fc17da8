package session

import (
	"strings"

	"github.com/distkit/dist/requirement"
)

// A forecast says how many nodes the tests that are still to come may need at
// once, so that they are started before anybody asks and not when nobody will.
type forecast struct {
	tests []requirement.Test // selected ones, in source order
	left  map[string]int     // how often each is still to run
	again string             // a test that may ask any number of times: it has subtests, or is a benchmark
}

// forecastRun returns the forecast for those of the tests that go test's flags select.
func forecastRun(tests []requirement.Test) *forecast { return newForecast(readSelection(), tests) }

// Tests returns the selected tests, in source order.
func (f *forecast) Tests() []requirement.Test { return f.tests }

func newForecast(s selection, tests []requirement.Test) *forecast {
	f := &forecast{left: make(map[string]int)}
	for _, t := range tests {
		if s.runs(t) {
			f.tests = append(f.tests, t)
			f.left[t.Name] += s.times
		}
	}
	return f
}

// Asked notes that a test has asked for a cluster.
func (f *forecast) Asked(test string) {
	top, _, sub := strings.Cut(test, "/")
	if f.again != "" && f.again != top {
		f.left[f.again]--
		f.again = ""
	}
	if sub || strings.HasPrefix(top, "Benchmark") {
		f.again = top
		return
	}
	f.left[top]--
}

// Next is the most nodes that one of the remaining tests may ask for; size
// tells what a test's requirement comes to.
func (f *forecast) Next(size func(requirement.Test) int) int {
	most := 0
	for _, t := range f.tests {
		if f.left[t.Name] > 0 {
			most = max(most, size(t))
		}
	}
	return most
}
