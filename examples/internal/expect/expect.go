// Package expect lets the examples show what a failing workload or sweep finds, and still pass.
// A test of your own system needs none of this: there, an anomaly should fail the test.
package expect

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// Anomaly calls run until a workload to which it passes its testing.TB finds the named anomaly, and
// logs the explanation. It fails the test if all tries were valid, and at once on any other failure:
// another anomaly alone, an unknown verdict, or a cluster that does not recover.
func Anomaly(t testing.TB, name string, tries int, run func(testing.TB)) {
	t.Helper()
	c := &catcher{TB: t, want: regexp.MustCompile(`(?m)(\Aworkload: invalid \(.*?\): |^also found: (.*, )?)` + regexp.QuoteMeta(name) + `( \(|,|$)`)}
	for try := 1; try <= tries && !t.Failed(); try++ {
		if run(c); c.found != nil {
			t.Logf("as expected, in try %d:\n%s", try, c.found[0])
			return
		}
	}
	if !t.Failed() {
		t.Errorf("no %s in %d tries", name, tries)
	}
}

// otherProblem matches what a workload reports together with an invalid history.
var otherProblem = regexp.MustCompile(`(?m)^(liveness|convergence): `)

// A catcher captures the expected failure, and passes all other failures on.
type catcher struct {
	testing.TB
	want  *regexp.Regexp
	found []string
}

func (c *catcher) Errorf(format string, args ...any) {
	c.Helper()
	if text := fmt.Sprintf(format, args...); c.want.MatchString(text) && !otherProblem.MatchString(text) {
		c.found = append(c.found, text)
	} else {
		c.TB.Errorf("%s", text)
	}
}

// Failure calls run, which has to fail its testing.TB by a broken exchange or an order, with a message that matches a regular
// expression. It logs all such failures, and returns the first that matches.
func Failure(t testing.TB, pattern string, run func(testing.TB)) string {
	t.Helper()
	c := &catcher{TB: t, want: regexp.MustCompile(`\Aexplore: (exchange|the two requests) `)}
	run(c)
	t.Logf("found:\n%s", strings.Join(c.found, "\n"))
	i := slices.IndexFunc(c.found, regexp.MustCompile(pattern).MatchString)
	if i < 0 {
		t.Errorf("no failure matches %#q", pattern)
		return ""
	}
	return c.found[i]
}

// Deadline lets a sweep stop before -timeout.
func (c *catcher) Deadline() (time.Time, bool) {
	if t, ok := c.TB.(*testing.T); ok {
		return t.Deadline()
	}
	return time.Time{}, false
}
