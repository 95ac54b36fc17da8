package distkit

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/session/recording/leaselog"
	"github.com/distkit/dist/internal/generator"
	"github.com/distkit/dist/requirement"
	"github.com/distkit/dist/runtime/manager"
)

// summed is the summary of a run of the packages m/a and m/b, whose binaries have
// left the reports. Each package has a TestX that needs a cluster.
func summed(t *testing.T, content bool, reports ...leaselog.Report) *summary {
	t.Helper()
	var packages []*generator.Package
	for _, path := range []string{"m/a", "m/b"} {
		test := generator.Test{Test: requirement.Test{Name: "TestX"}, Package: path}
		test.Pos.Filename, test.Pos.Line = filepath.Base(path)+"_test.go", 12
		packages = append(packages, &generator.Package{Path: path, Tests: []generator.Test{test}})
	}
	dir := t.TempDir()
	for i, r := range reports {
		b, err := json.Marshal(r)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("%d.json", i)), b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s, err := summarize(dir, packages, content)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// TestSummary is about what people read of each thing that may become of tests, and
// what programs read of the same.
func TestSummary(t *testing.T) {
	leased := leaselog.TestReport{Test: "TestX", Outcome: "leased"}
	skipped := leaselog.TestReport{Test: "TestX", Outcome: "skipped", Reason: "switched off\nby somebody", Code: "DIST-MODE-OFF"}
	refused := leaselog.TestReport{Test: "TestX", Outcome: "failed", Reason: "no room", Code: "DIST-SIZE-CI"}
	const one = "1 test on clusters: 0 nodes started, 0 reused, 0 replaced, ready in 0ms (p50), 0ms (p95)"
	for _, test := range []struct {
		name    string
		failed  bool // go test was not content
		unbuilt bool
		reports []leaselog.Report
		text    string
		json    string // a part
	}{
		{name: "all well", reports: []leaselog.Report{
			{Package: "m/a", Ended: true, Tests: []leaselog.TestReport{leased}, Stats: manager.Stats{Started: 1, Reused: 2}, Waits: []time.Duration{9 * time.Millisecond}},
			{Package: "m/b_test", Ended: true, Tests: []leaselog.TestReport{leased, leased}, Stats: manager.Stats{Started: 2, Replaced: 1}, Waits: []time.Duration{5 * time.Millisecond, time.Millisecond}},
		},
			text: "3 tests on clusters: 3 nodes started, 2 reused, 1 replaced, ready in 5ms (p50), 9ms (p95)",
			json: `{"packages":2,"tests":3,"started":3,"reused":2,"replaced":1,"ready_p50_ms":5,"ready_p95_ms":9}`},
		{name: "cached", text: "nothing has changed since the tests on clusters passed; cached: m/a m/b", json: `"cached":["m/a","m/b"]`},
		{name: "cached, for all that is known", failed: true, reports: []leaselog.Report{{Package: "m/a", Ended: true, Tests: []leaselog.TestReport{leased}}},
			text: one + "; cached, or not built: m/b", json: `"unknown":["m/b"]`},
		{name: "ended early", failed: true, reports: []leaselog.Report{{Package: "m/a"}, {Package: "m/b"}},
			text: "tests on clusters were not counted; ended early: m/a m/b", json: `"unfinished":["m/a","m/b"]`},
		{name: "not built", failed: true, unbuilt: true, reports: []leaselog.Report{{Package: "m/a", Ended: true, Tests: []leaselog.TestReport{leased}}, {Package: "m/b", Ended: true}},
			text: one + "; tests that cannot be built are not counted", json: `"unbuilt":true`},
		{name: "without a cluster", failed: true, reports: []leaselog.Report{
			{Package: "m/a", Ended: true, Tests: []leaselog.TestReport{skipped, refused}},
			{Package: "m/b", Ended: true, Tests: []leaselog.TestReport{skipped}},
		},
			text: "no test ran on a cluster; 2 skipped: switched off; 1 failed without a cluster: no room",
			json: `"skipped":[{"reason":"switched off\nby somebody","code":"DIST-MODE-OFF","tests":2}],"failed":[{"reason":"no room","code":"DIST-SIZE-CI","tests":1}]`},
		{name: "done in its stead", reports: []leaselog.Report{
			{Package: "m/a", Ended: true, Tests: []leaselog.TestReport{leased}, Stats: manager.Stats{Retried: 1, Reduced: 1, Waited: 1, Overcommitted: 1}},
			{Package: "m/b", Ended: true, Stats: manager.Stats{Retried: 1}},
		},
			text: one + "; 2 starts retried; 1 cluster smaller than requested; 1 test waited for capacity on this machine; 1 cluster over this machine's capacity",
			json: `"retried":2,"reduced":1,"waited":1,"overcommit":1`},
		{name: "something to look at", reports: []leaselog.Report{
			{Package: "m/b", Ended: true, Tests: []leaselog.TestReport{leased}, Artifacts: "kept/b"},
			{Package: "m/a", Ended: true, Artifacts: "kept/a"},
		},
			text: one + "\ndist: artifacts of m/a are in kept/a\ndist: artifacts of m/b are in kept/b\ndist: to see the timeline: go tool distkit report",
			json: `"artifacts":[{"package":"m/a","dir":"kept/a"},{"package":"m/b","dir":"kept/b"}]`},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := summed(t, !test.failed, test.reports...)
			s.Unbuilt = test.unbuilt
			var text, asJSON strings.Builder
			s.tell(&text, false, "")
			if want := "dist: " + test.text + "\n"; text.String() != want {
				t.Errorf("people read\n%swant\n%s", text.String(), want)
			}
			s.tell(&asJSON, true, "")
			if got := asJSON.String(); !strings.HasPrefix(got, `{"summary":{`) || strings.Count(got, "\n") != 1 || !strings.Contains(got, test.json) {
				t.Errorf("programs read\n%swant\n%s", got, test.json)
			}
		})
	}
	if got := (&summary{}).String(); got != "no test here needs a cluster" {
		t.Errorf("of no package: %s", got)
	}
}

func TestSummaryCountsSimulatedTests(t *testing.T) {
	for simulated, want := range map[int]string{1: "; 1 simulated", 2: "2 tests on simulated clusters"} {
		if got := (&summary{Packages: 1, Tests: 2, Simulated: simulated}).String(); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want %q at its end", got, want)
		}
	}
}
