package distkit

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/session/recording/leaselog"
	"github.com/distkit/dist/internal/generator"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/plural"
)

// A summary is what became of the tests that need clusters, over all test
// binaries of a run. Its JSON form is documented in docs/reference/commands.md.
type summary struct {
	Packages   int        `json:"packages"`             // with tests that need clusters
	Tests      int        `json:"tests"`                // that had a cluster, each run of a test counting
	Simulated  int        `json:"simulated,omitempty"`  // of those tests
	Started    int        `json:"started"`              // nodes
	Reused     int        `json:"reused"`               // nodes
	Replaced   int        `json:"replaced"`             // nodes
	Retried    int        `json:"retried,omitempty"`    // starts
	Reduced    int        `json:"reduced,omitempty"`    // clusters
	Waited     int        `json:"waited,omitempty"`     // clusters, for capacity on this machine
	Over       int        `json:"overcommit,omitempty"` // clusters that had to be had although there was none
	P50        float64    `json:"ready_p50_ms"`         // wait for a cluster
	P95        float64    `json:"ready_p95_ms"`         //
	Skipped    []reasonOf `json:"skipped,omitempty"`    // tests
	Failed     []reasonOf `json:"failed,omitempty"`     // tests without a cluster
	Cached     []string   `json:"cached,omitempty"`     // packages that go test did not run again
	Unfinished []string   `json:"unfinished,omitempty"` // packages whose tests did not come to their end
	Unknown    []string   `json:"unknown,omitempty"`    // packages that were cached or could not be built
	Unbuilt    bool       `json:"unbuilt,omitempty"`    // packages could not be built that may have such tests, and are in no list

	Findings []finding `json:"findings,omitempty"` // of distvet, about tests that ran all the same

	Gaps []remark `json:"gaps,omitempty"`          // what tests have not covered
	Lost []remark `json:"lost_coverage,omitempty"` // processes that have ended without writing their coverage
	Idle []remark `json:"idle_faults,omitempty"`   // faults that have hit nothing

	Failures []failedTest `json:"failures,omitempty"` // tests that had a cluster and failed

	Artifacts []artifactsDir `json:"artifacts,omitempty"` // directories with what is kept of runs

	refused []refusal // the tests that Skipped and Failed count
}

// An artifactsDir is where to look for what happened in a package.
type artifactsDir struct {
	Package string `json:"package"`
	Dir     string `json:"dir"`
}

// A failedTest is one that failed, and what it said of that first.
type failedTest struct {
	Package string `json:"package"`
	leaselog.TestFailure
}

// A finding is what distvet says about a place.
type finding struct {
	At   string `json:"at"` // file:line:column
	Text string `json:"text"`
}

func (s *summary) noteFindings(all generator.Errors) {
	for _, e := range all {
		s.Findings = append(s.Findings, finding{e.Pos.String(), e.Msg})
	}
}

// A remark is a line about a test that does not fail it.
type remark struct {
	Package string `json:"package"`
	Test    string `json:"test"`
	Text    string `json:"text"`
}

// A reasonOf is why tests had no cluster, and how many.
type reasonOf struct {
	Reason string `json:"reason"`
	Code   string `json:"code,omitempty"` // of the diagnosis
	Tests  int    `json:"tests"`
}

// summarize reads the reports in dir. Packages of which there is none have not
// been run: where go test was content it had their results from its cache.
func summarize(dir string, packages []*generator.Package, content bool) (*summary, error) {
	var s summary
	names, err := filepath.Glob(filepath.Join(dir, "*.json"))
	if err != nil {
		return nil, fmt.Errorf("find the reports of the tests: %w", err)
	}
	var waits []time.Duration
	reported := make(map[string]bool)
	for _, name := range names {
		data, err := os.ReadFile(name)
		if err != nil {
			return nil, fmt.Errorf("read the report of a test binary: %w", err)
		}
		var r leaselog.Report
		if err := json.Unmarshal(data, &r); err != nil {
			return nil, fmt.Errorf("read the report of a test binary: %w", err)
		}
		path := packagePath(r.Package, packages)
		reported[path] = true
		if !r.Ended && !slices.Contains(s.Unfinished, path) {
			s.Unfinished = append(s.Unfinished, path)
		}
		if r.Artifacts != "" {
			s.Artifacts = append(s.Artifacts, artifactsDir{path, r.Artifacts})
		}
		for _, f := range r.Failures {
			s.Failures = append(s.Failures, failedTest{path, f})
		}
		for _, test := range slices.Sorted(maps.Keys(r.Idle)) {
			s.Idle = append(s.Idle, remark{path, test, r.Idle[test]})
		}
		for _, test := range slices.Sorted(maps.Keys(r.Gaps)) {
			for _, line := range r.Gaps[test] {
				s.Gaps = append(s.Gaps, remark{path, test, line})
			}
		}
		for _, l := range r.Lost {
			s.Lost = append(s.Lost, remark{path, l.Test, l.Text})
		}
		for _, t := range r.Tests {
			if t.Outcome != "leased" {
				file, line := position(t.Test, path, packages)
				s.refused = append(s.refused, refusal{path, t.Test, t.Outcome == "skipped", oneLine(t.Reason), file, line})
			}
			switch t.Outcome {
			case "leased":
				s.Tests++
				if t.Simulated {
					s.Simulated++
				}
			case "skipped":
				s.Skipped = count(s.Skipped, t)
			default:
				s.Failed = count(s.Failed, t)
			}
		}
		s.Started += r.Stats.Started
		s.Reused += r.Stats.Reused
		s.Replaced += r.Stats.Replaced
		s.Retried += r.Stats.Retried
		s.Reduced += r.Stats.Reduced
		s.Waited += r.Stats.Waited
		s.Over += r.Stats.Overcommitted
		waits = append(waits, r.Waits...)
	}
	slices.Sort(waits)
	s.P50, s.P95 = milliseconds(percentile(waits, 50)), milliseconds(percentile(waits, 95))
	slices.Sort(s.Unfinished)
	slices.SortFunc(s.Artifacts, func(a, b artifactsDir) int {
		return cmp.Or(strings.Compare(a.Package, b.Package), strings.Compare(a.Dir, b.Dir))
	})
	slices.SortStableFunc(s.refused, func(a, b refusal) int {
		return cmp.Or(strings.Compare(a.pkg, b.pkg), strings.Compare(a.test, b.test))
	})
	for _, p := range packages {
		if len(p.Tests) == 0 {
			continue
		}
		s.Packages++
		switch {
		case reported[p.Path]:
		case content:
			s.Cached = append(s.Cached, p.Path)
		default:
			s.Unknown = append(s.Unknown, p.Path)
		}
	}
	return &s, nil
}

// packagePath is the path of the package that a binary tests: a plan may be
// that of the external tests.
func packagePath(plan string, packages []*generator.Package) string {
	base := strings.TrimSuffix(plan, "_test")
	for _, p := range packages {
		if p.Path == plan {
			return plan
		}
	}
	return base
}

// count adds a test to those with its reason, the most frequent first.
func count(list []reasonOf, t leaselog.TestReport) []reasonOf {
	i := slices.IndexFunc(list, func(r reasonOf) bool { return r.Reason == t.Reason })
	if i < 0 {
		i = len(list)
		list = append(list, reasonOf{Reason: t.Reason, Code: t.Code})
	}
	list[i].Tests++
	slices.SortStableFunc(list, func(a, b reasonOf) int { return cmp.Compare(b.Tests, a.Tests) })
	return list
}

// percentile is the smallest of the sorted durations that p percent of them do
// not exceed; 0 if there are none.
func percentile(sorted []time.Duration, p int) time.Duration {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[max((len(sorted)*p+99)/100-1, 0)]
}

func milliseconds(d time.Duration) float64 {
	return float64(d.Round(10*time.Microsecond)) / float64(time.Millisecond)
}

// tell says what became of the tests: to people, or to the program that reads the
// JSON, and to the service that runs them, "" for none.
func (s *summary) tell(w io.Writer, asJSON bool, ci string) {
	if asJSON {
		fmt.Fprintf(w, "%s\n", inert.JSON(s.json()))
	} else {
		fmt.Fprintf(w, "dist: %s\n%s", inert.Line(s.String()), s.lookAt())
	}
	if ci != github {
		return
	}
	if !asJSON { // a program reads that, and nothing else is to be in its way
		s.annotate(w)
	}
	if err := s.stepSummary(); err != nil {
		fmt.Fprintf(w, "distkit test: %v\n", err)
	}
}

func (s *summary) json() []byte {
	data, err := json.Marshal(map[string]any{"summary": s})
	if err != nil {
		panic(err) // it is made of numbers and strings
	}
	return data
}

// String is the line that people read.
func (s *summary) String() string {
	if s.Packages == 0 && s.Tests+len(s.Skipped)+len(s.Failed) == 0 && !s.Unbuilt {
		return "no test here needs a cluster"
	}
	var b strings.Builder
	switch {
	case s.Tests > 0 && s.Tests == s.Simulated:
		fmt.Fprintf(&b, "%s on simulated clusters", plural.Of(s.Tests, "test"))
	case s.Tests > 0:
		fmt.Fprintf(&b, "%s on clusters: %s started, %d reused, %d replaced, ready in %gms (p50), %gms (p95)",
			plural.Of(s.Tests, "test"), plural.Of(s.Started, "node"), s.Reused, s.Replaced, s.P50, s.P95)
		if s.Simulated > 0 {
			fmt.Fprintf(&b, "; %d simulated", s.Simulated)
		}
	case len(s.Unfinished) > 0: // they tell of themselves at their end
		b.WriteString("tests on clusters were not counted")
	case s.onlyCached():
		b.WriteString("nothing has changed since the tests on clusters passed")
	default:
		b.WriteString("no test ran on a cluster")
	}
	if s.Retried > 0 {
		fmt.Fprintf(&b, "; %s retried", plural.Of(s.Retried, "start"))
	}
	if s.Reduced > 0 {
		fmt.Fprintf(&b, "; %s smaller than requested", plural.Of(s.Reduced, "cluster"))
	}
	if s.Waited > 0 {
		fmt.Fprintf(&b, "; %s waited for capacity on this machine", plural.Of(s.Waited, "test"))
	}
	if s.Over > 0 {
		fmt.Fprintf(&b, "; %s over this machine's capacity", plural.Of(s.Over, "cluster"))
	}
	for _, r := range s.Skipped {
		fmt.Fprintf(&b, "; %d skipped: %s", r.Tests, oneLine(r.Reason))
	}
	for _, r := range s.Failed {
		fmt.Fprintf(&b, "; %d failed without a cluster: %s", r.Tests, oneLine(r.Reason))
	}
	list := func(what string, packages []string) {
		if len(packages) > 0 {
			fmt.Fprintf(&b, "; %s: %s", what, strings.Join(packages, " "))
		}
	}
	if n := len(s.Lost); n > 0 {
		fmt.Fprintf(&b, "; coverage of %s is lost", plural.Of(n, "process"))
	}
	list("cached", s.Cached)
	list("ended early", s.Unfinished)
	list("cached, or not built", s.Unknown)
	if s.Unbuilt {
		b.WriteString("; tests that cannot be built are not counted")
	}
	return b.String()
}

// onlyCached reports whether go test had the result of every test that needs a cluster.
func (s *summary) onlyCached() bool {
	return len(s.Cached) == s.Packages && len(s.Skipped)+len(s.Failed)+len(s.Lost) == 0 && !s.Unbuilt
}

// lookAt are lines that say what is lost, and where to look for what happened.
func (s *summary) lookAt() string {
	const most = 5
	var b strings.Builder
	for _, gap := range s.Gaps {
		fmt.Fprintln(&b, inert.Line(gap.Text))
	}
	remarks := slices.Concat(s.Idle, s.Lost)
	for i, l := range remarks {
		if i == most {
			fmt.Fprintf(&b, "dist: and %d more; -json has them all\n", len(remarks)-most)
			break
		}
		fmt.Fprintf(&b, "dist: %s\n", inert.Line(l.Test+": "+l.Text))
	}
	dirs := b.Len()
	for i, k := range s.Artifacts {
		if i == most {
			fmt.Fprintf(&b, "dist: and %d more\n", len(s.Artifacts)-most)
			break
		}
		fmt.Fprintf(&b, "dist: artifacts of %s are in %s\n", k.Package, inert.Line(k.Dir))
	}
	if b.Len() > dirs {
		b.WriteString(asCalled("dist: to see the timeline: go tool distkit report\n"))
	}
	return b.String()
}

// oneLine is the first line of a text.
func oneLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return line
}
