package bugs

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/distkit/dist"
)

// A symptom is what users see of a bug; "" if the bug did not show.
type symptom string

func symptomf(format string, args ...any) symptom { return symptom(fmt.Sprintf(format, args...)) }

// reproduce runs a scenario against the two releases in the test's directives. On the first release, which has
// the bug, it runs until there is a symptom. On the second, which does not, it runs all tries. Any other problem
// is not a symptom, and ends the test with t.Fatal.
func reproduce(t *testing.T, tries int, scenario func(t *testing.T, c *dist.Cluster) symptom, opts ...dist.Option) {
	both := dist.Require(t, opts...)
	nodes := both.Nodes()
	for i, n := range []*dist.Node{nodes[0], nodes[len(nodes)-1]} {
		bad := i == 0
		release := n.Name()[:strings.LastIndexByte(n.Name(), '-')] // the group's name, which is the program's
		t.Run(release, func(t *testing.T) {
			c := both.Group(release)
			judge(t, bad, tries, func() symptom { return scenario(t, c) })
			for _, n := range c.Nodes() {
				n.Kill() // the other release has the machine for itself
			}
		})
	}
}

// judge repeats a scenario until it has a symptom, and fails unless it has one exactly if the release is bad.
func judge(t *testing.T, bad bool, tries int, scenario func() symptom) {
	var seen symptom
	begin, try := time.Now(), 0
	for seen == "" && try < tries {
		seen = scenario()
		try++
	}
	switch {
	case bad && seen == "":
		t.Errorf("the bug has not shown in %d tries", tries)
	case !bad && seen != "":
		t.Errorf("the bug is there: %s", seen)
	}
	results = append(results, result{strings.TrimPrefix(t.Name(), "Test"), seen, time.Since(begin), try})
}

type result struct {
	name  string // of the subtest: TEST/RELEASE
	seen  symptom
	took  time.Duration
	tries int
}

var results []result

// table prints the results after the tests.
type table struct{ *testing.M }

func (m table) Run() int {
	code := m.M.Run()
	if !testing.Verbose() || len(results) == 0 {
		return code
	}
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "\nbug\trelease\tseconds\ttries\tseen")
	for _, r := range results {
		bug, release, _ := strings.Cut(r.name, "/")
		if r.seen == "" {
			r.seen = "nothing"
		}
		fmt.Fprintf(w, "%s\t%s\t%.1f\t%d\t%s\n", bug, strings.ReplaceAll(release, "_", "."), r.took.Seconds(), r.tries, r.seen)
	}
	w.Flush()
	return code
}

func TestMain(m *testing.M) { os.Exit(dist.Main(table{m})) }
