//go:build linux && (amd64 || arm64)

package simulation

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/vary"
)

// search finds the same failure in the same trial on every machine, and only reports it.
const search = "DIST_SEED=1 DIST_EXPLORE=10m DIST_EXPLORE_PARALLEL=1 DIST_EXPLORE_SHRINK=0 "

// putPlan saves a plan of a test under the name "plan".
func (p project) putPlan(test string, file faultplan.File) {
	p.t.Helper()
	if err := file.Write(filepath.Join(p.dir, "testdata/dist", test, "plan.json")); err != nil {
		p.t.Fatal(err)
	}
}

func TestEachVariationHasItsBug(t *testing.T) {
	t.Parallel()
	all := vary.Odds{}
	rows := slices.DeleteFunc(slices.Clone(vary.Table), vary.Row.IsRare) // no search has those
	for _, row := range rows {
		all[row.Kind] = 2
	}
	for _, row := range rows {
		t.Run(string(row.Kind), func(t *testing.T) {
			p := newProject(t, searches)
			way := "WAY=" + string(row.Kind)
			p.run("TestVary", search+way, 1, `assumed too much`, `it may need .*`+regexp.QuoteMeta(row.Need))

			p.putPlan("TestVary", faultplan.File{Plan: faultplan.Plan{Seed: 1, Vary: all.With(row.Kind, 0)}})
			p.run("TestVary/plan", way, 0, `20 trials`)
			p.putPlan("TestVary", faultplan.File{Plan: faultplan.Plan{Seed: 1, Vary: all}})
			p.run("TestVary/plan", way, 1, `assumed too much`)
			p.run("TestVary/plan", way+" FIXED=1", 0, `20 trials`)
		})
	}
}

func TestOutputNamesTheYield(t *testing.T) {
	p := newProject(t, searches)
	out := p.run("TestVary", search+"WAY=yield DIST_EXPLORE_SHRINK=10m", 1, `it needs a goroutine that yields`, `!may need`, `!not simulated`, lostDeposit)
	yields := regexp.MustCompile(`yielded at vary_test.go:(\d+), in simulation.depositTwice`).FindAllStringSubmatch(out, -1)
	source, _ := os.ReadFile(filepath.Join(searches.Dir(), "vary_test.go"))
	inWindow := slices.ContainsFunc(yields, func(match []string) bool {
		line, _ := strconv.Atoi(match[1])
		return strings.HasSuffix(strings.Split(string(source), "\n")[line-1], "// the window")
	})
	if !inWindow {
		t.Errorf("no yield is in the race's window:\n%s", out)
	}
	p.run("TestVary", "WAY=yield", 1, `the saved plan fails, after 1 try`, fingerprint.FindString(out), `!diverged from the saved run`)

	file := p.takePlan()
	file.Yields = []string{"simulation.renamed: before Lock"}
	p.putPlan("TestVary", file)
	p.run("TestVary/plan", "WAY=yield", 1, `diverged from the saved run`, `adapted: yielded anywhere`)
}

func TestConcurrentMapWrites(t *testing.T) {
	newProject(t, searches).run("TestVary", search+"WAY=map", 1, `fatal error: concurrent map writes`)
}

func TestUsualRaces(t *testing.T) {
	p := newProject(t, searches)
	found := regexp.MustCompile(`found a failure in (\d+) trial`).FindAllStringSubmatch(p.run("TestRaces$", search, 1), -1)
	if len(found) != 20 {
		t.Errorf("found %d of 20 bugs", len(found))
	}
	for i, match := range found {
		if trials, _ := strconv.Atoi(match[1]); trials > 200 {
			t.Errorf("bug %d took %d trials", i+1, trials)
		}
	}
	p.putPlan("TestRacesFixed", faultplan.File{Plan: faultplan.Plan{Seed: 1, Vary: vary.Odds{vary.Yield: 2}}, Tries: 50})
	p.run("TestRacesFixed", "DIST_SIMULATE=twice DIST_STRICT=1", 0, `50 trials`)
}

func TestYieldsDelayNoCorrectProgram(t *testing.T) {
	newProject(t, searches).run("TestYieldsAreShort", "", 0, `5 trials`)
}

func TestMainModuleIsInstrumented(t *testing.T) {
	p := newProject(t, searches)
	p.run("TestDefaultSites", search+"DIST_EXPLORE_SHRINK=1ns", 1, `a stale term`, `preempt`)
	const replay = "TestDefaultSites/^[0-9a-f]+$"
	p.run(replay, "", 1, `the saved plan fails, after 1 try`)
	p.run(replay, "DIST_SIMULATE=off DIST_STRICT=1", 0, `SKIP`, `outside a simulation the node is not instrumented`)
	p.run(replay, "DIST_CLUSTER_INSTRUMENT=[]", 1, `has no instrumented code`, `!a stale term`)
}

func TestDefaultSitesAreDroppedIfTheyDoNotBuild(t *testing.T) {
	newProject(t, searches).run("TestWithoutSites", "DIST_STRICT=1", 0, `5 trials.*simulated`, `!preempt`)
}

func TestFragilePlanGetsMoreSchedules(t *testing.T) {
	p := newProject(t, searches)
	for repeats, want := range map[string]string{"0 of 50": "passed 100 tries", "20 of 50": "passed 20 tries"} {
		p.putPlan("TestVary", faultplan.File{Plan: faultplan.Plan{Seed: 1, Fingerprint: "other"}, Repeats: repeats, Tries: 20})
		p.run("TestVary/plan", "WAY=yield DIST_STRICT=1", 0, want, `diverged from the saved run`)
	}
}
