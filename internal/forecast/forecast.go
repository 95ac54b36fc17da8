package forecast

import (
	"strings"

	"github.com/distkit/dist/requirement"
)

// A Forecast says how many nodes the tests that are still to come may need at
// once, so that they are started before anybody asks and not when nobody will.
type Forecast struct {
	tests []requirement.Test // selected ones, in source order
	left  map[string]int     // how often each is still to run
	again string             // a test that may ask any number of times: it has subtests, or is a benchmark
}

// New returns the forecast for those of the tests that go test's flags select.
func New(tests []requirement.Test) *Forecast { return newForecast(readSelection(), tests) }

// Tests returns the selected tests, in source order.
func (f *Forecast) Tests() []requirement.Test { return f.tests }

func newForecast(s selection, tests []requirement.Test) *Forecast {
	f := &Forecast{left: make(map[string]int)}
	for _, t := range tests {
		if s.runs(t) {
			f.tests = append(f.tests, t)
			f.left[t.Name] += s.times
		}
	}
	return f
}

// Asked notes that a test has asked for a cluster.
func (f *Forecast) Asked(test string) {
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
func (f *Forecast) Next(size func(requirement.Test) int) int {
	most := 0
	for _, t := range f.tests {
		if f.left[t.Name] > 0 {
			most = max(most, size(t))
		}
	}
	return most
}
