//go:build linux && (amd64 || arm64)

package simulation

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"testing"
)

func TestSameIdentityInBothModes(t *testing.T) {
	for _, way := range []string{"panic", "nil", "fatal", "overflow", "exit", "program"} {
		t.Run(way, func(t *testing.T) {
			p, test := newProject(t, searches), "TestMisbehave"
			if way == "program" {
				test = "TestProgramPanics"
			}
			p.run(test, "WAY="+way, 1, `found a failure`, `repeats exactly`, `!node-2 exited`)
			simulated := p.takePlan().Identity
			p.run(test, "DIST_SIMULATE=off WAY="+way, 1, `found a failure`, `!fingerprint`)
			if want := p.takePlan().Identity; !reflect.DeepEqual(simulated, want) {
				t.Errorf("simulated: %+v\nreal:      %+v", simulated, want)
			}
		})
	}
}

var fingerprint = regexp.MustCompile(`simulated, with fingerprint [0-9a-f]{16}`)

// The plan is saved as it was drawn if there is no time for shrinking.
func TestExactReplay(t *testing.T) {
	for _, shrink := range []string{"1ns", "2s"} {
		t.Run(shrink, func(t *testing.T) {
			p := newProject(t, searches)
			out := p.run("TestRare", "DIST_SEED=1 DIST_EXPLORE=10m DIST_EXPLORE_SHRINK="+shrink, 1,
				`bad luck`, fingerprint.String(), `on real processes it failed \d of \d`, `!may not repeat`)
			const replay = "TestRare/^[0-9a-f]+$"
			for range 2 {
				p.run(replay, "", 1, `the saved plan fails, after 1 try`, fingerprint.FindString(out))
			}
		})
	}
}

func TestUnfinishedTrialRepeats(t *testing.T) {
	p := newProject(t, searches)
	out := p.run("TestRare", "WAY=call DIST_SEED=1 DIST_EXPLORE=10m", 1, `unsupported`, `copy .*/unfinished.json`)
	dir := regexp.MustCompile(`copy (.*)/unfinished.json`).FindStringSubmatch(out)[1]
	if err := os.CopyFS(filepath.Join(p.dir, "testdata/dist/TestRare"), os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	p.run("TestRare/unfinished", "WAY=call", 1, `unsupported`, `!fingerprint`) // no try has passed before
}

func TestAddressesDoNotOrderMaps(t *testing.T) {
	newProject(t, searches).run("TestPointersAsKeys", "DIST_SIMULATE=twice", 0, `5 trials`)
}

func TestAddressesDoNotOrderTimers(t *testing.T) {
	newProject(t, searches).run("TestTimersDueTogether", "", 0, `5 trials`)
}

func TestCollectorClearsNoWeakPointer(t *testing.T) {
	newProject(t, searches).run("TestWeakPointers", "", 0, `5 trials`)
}

func TestDivergence(t *testing.T) {
	newProject(t, searches).run("TestMisbehave", "WAY=diverge", 1, `may not repeat exactly: a second run had the fingerprint`, `first differ here:\s+at .*node-1.*\s+from byte 0: "noise=\d+"`, `!repeats exactly`)
}

func TestHang(t *testing.T) {
	newProject(t, searches).run("TestMisbehave", "WAY=hang DIST_EXPLORE_SHRINK=0", 1, `found a failure`,
		`it is at failures_test.go:\d+, in simulation.TestMisbehave`, `node-1: simulation.misbehave waits in a select at failures_test.go:\d+`,
		`!node-2: `, `not tried on real processes: the trial takes 48h`)
}

func TestReplayAfterAFixTriesManySchedules(t *testing.T) {
	p := newProject(t, searches)
	p.run("TestMisbehave", "WAY=panic", 1, `found a failure`)
	out := p.run("TestMisbehave/^[0-9a-f]+$", "WAY=none", 0, `20 trials`)
	distinct := slices.Compact(slices.Sorted(slices.Values(regexp.MustCompile(`fingerprint [0-9a-f]{16}`).FindAllString(out, -1))))
	if len(distinct) != 20 {
		t.Errorf("got %d different runs, want 20:\n%s", len(distinct), out)
	}
}

func TestRealPlanGuardsWhatOnlyRealProcessesShow(t *testing.T) {
	p := newProject(t, searches)
	p.run("TestMisbehave", "WAY=real DIST_SIMULATE=off", 1, `found a failure`)
	p.run("TestMisbehave", "WAY=real", 1, `the saved plan fails`, `!simulated, with`)
	p.run("TestMisbehave", "WAY=none", 0)
}

// A plan is found by a search, often in CI, and replayed by a plain go test elsewhere. A fingerprint need not show a shift of the
// random numbers.
func TestReplayDrawsTheNumbersOfTheSearch(t *testing.T) {
	p := newProject(t, searches)
	const drew = `drew \S+ and \d+`
	found := p.run("TestRandomNumbers", "CI=true DIST_EXPLORE=10m DIST_EXPLORE_PARALLEL=1 DIST_EXPLORE_SHRINK=1ns", 1, drew, `plan: `)
	all := regexp.MustCompile(drew).FindAllString(found, -1)
	for _, env := range []string{"CI=true", "CI=", "DIST_SIMULATE=twice DIST_SEED=7 DIST_STRICT=1 ANOTHER=variable"} {
		p.run("TestRandomNumbers", env, 1, `the saved plan fails, after 1 try`, regexp.QuoteMeta(all[len(all)-1]), `!diverged from the saved run`)
	}
}
