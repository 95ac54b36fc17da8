//go:build linux && amd64

package suites

// This file tests distkit simulate -race.

import (
	"flag"
	"go/build"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/sim/suite"
	"github.com/distkit/dist/internal/testenv"
)

func TestDataRaces(t *testing.T) {
	s := newModule(t, "races")
	at := func(name string) string { return s.placeOf("racy_test.go", name) }
	r := s.runJSON("", "-race -real=false -count=20", 1)
	r.expect("TestRacyCounter", fateRed, at("add")+`: data race with `+at("get"), `write at `+at("add")+`, in races.\(\*counter\).add`,
		`read at `+at("get")+`, in races.\(\*counter\).get, called from racy_test.go`, `by the goroutine started at racy_test.go`, `!is delayed`)
	for _, test := range []string{"AcrossTheKernel", "AcrossTimers", "AcrossPools", "AfterItsEnd", "InParallel/racy", "CounterAgain/racy"} {
		r.expect("TestRacy"+test, fateRed, `data race with racy_test.go`, `!it needs a goroutine`, `!simulator`)
	}
	r.expect("TestRacyIfOvertaken", fateRed, `data race`, `it needs a goroutine that yields`)
	r.expect("TestRacyBetweenLogs", fateRed, `data race`, `it needs a goroutine that yields`)
	r.expect("TestRacyBetweenPrints", fateRed, `data race`, `it needs a goroutine that yields`)
	r.expect("TestRacyWaitGroup", fateRed, `data race on a WaitGroup`, `Wait in the test`, `Add in the goroutine started at `+at("late"))
	r.expect("TestRacyWithAtomic", fateRed, `racy_test.go:\d+: data race with racy_test.go`, `!sim_race`)
	r.expect("TestRacyInShortSubtests", fateParent, `data race with racy_test.go`, `after 1 seed:`)
	r.expect("TestWithOtherReads", fateRed, `data race`, `together with TestWithOtherWrites`)
	r.expect("TestRacyInParallel/bystander", fatePass)
	r.expect("TestRacyCounterAgain/innocent", fatePass)
	correct := 0
	for test := range r.actions {
		if strings.HasPrefix(test, "TestCorrect") {
			r.expect(test, fatePass, `!not simulated`)
			correct++
		}
	}
	if groups := groupsOf("TestRacyCounter", r.summary.Failures); correct < 7 || len(groups) != 1 || len(groups[0].Tests) != 2 {
		t.Errorf("want all correct tests, and one finding for the counter:\n%s", r.summary.Text(""))
	}

	report := regexp.MustCompile(`(?s)WARNING: DATA RACE.*?=====`)
	replay := r.replayOf("TestRacyIfOvertaken")
	first := report.FindString(s.run(replay, 1, report.String()))
	s.run(replay, 1, regexp.QuoteMeta(first))
	s.run(`"$DISTKIT" simulate -race -real=false -run='TestRacyCounter$'`, 1, `… a report of the race detector`, `!created at`)
	s.run(`"$DISTKIT" simulate -race -real=false -timeout=2h ./setup`, 1, `data race with setup_test.go`, `!real Go`)
	s.run(`"$DISTKIT" simulate -run='TestRacyCounter$'`, 0)
	s.run(`CGO_ENABLED=0 "$DISTKIT" simulate -race`, 2, `CGO_ENABLED=1`)
}

func TestDataRacesOnRealGo(t *testing.T) {
	s := newModule(t, "races")
	command := `"$DISTKIT" simulate -race -known='` + filepath.Join(t.TempDir(), "known.toml") + `' `
	s.run(`"$DISTKIT" simulate -race ./real`, 1, `TestOnRealGo in \S+: it fails on real Go`, `WARNING: DATA RACE`, `!note:`)
	s.command(command + "-accept ./real").Run()
	s.run(command+"./real", 0, `known failure`)
	s.run("OTHER=1 "+command+"./real", 1, `fillOther`)
}

var runsDetectorTests = flag.Bool("detector", false, "simulate Go's own tests of the race detector, which takes minutes")

// detectorExceptions has those of Go's own tests of the detector whose races no trial finds, and why.
var detectorExceptions = map[string]string{
	"TestRaceFin":               "it needs finalizers, so real Go finds its race",
	"TestRaceBetweenCleanups":   "likewise",
	"TestRaceRangeFuncIterator": "it skips itself",
}

// outsideGo adapts them to another module. It also removes the one race that all tests would have.
var outsideGo = strings.NewReplacer(`"internal/synctest"`, `"testing/synctest"`, "synctest.Run(func() {", "synctest.Test(t, func(*testing.T) {", "var _ LogImpl = NewLog()", "")

// Go's tests say by their names whether they have a race.
func TestGoTestsOfTheDetector(t *testing.T) {
	if !*runsDetectorTests {
		t.Skip("needs -detector")
	}
	s := shop{t: t, dir: testenv.StableDir(t, t.Name()), temp: t.TempDir()}
	names, _ := filepath.Glob(filepath.Join(build.Default.GOROOT, "src/runtime/race/testdata/*_test.go"))
	for _, name := range names {
		if base := filepath.Base(name); base != "cgo_test.go" { // which runs the go command
			writeFile(t, filepath.Join(s.dir, base), []byte(outsideGo.Replace(string(readFile(t, name)))))
		}
	}
	writeFile(t, filepath.Join(s.dir, "go.mod"), []byte("module example.com/detector\n\ngo 1.26\n"))
	r := s.runJSON("", "-race -real=false -vet=off -count=1 -run='^Test(No)?Race'", 1)
	if len(r.actions) < 300 {
		t.Errorf("only %d tests have run", len(r.actions))
	}
	for test := range r.actions {
		if !strings.HasPrefix(test, "Test") || strings.Contains(test, "/") {
			continue
		}
		fate, said := r.fateOf(test)
		hasRace := slices.ContainsFunc(groupsOf(test, r.summary.Failures), isRace)
		if isRight := hasRace == strings.HasPrefix(test, "TestRace"); !isRight && detectorExceptions[test] == "" {
			t.Errorf("%s: %s\n%.1500s", test, fate, said)
		}
	}
}

func isRace(g *suite.Group) bool { return strings.Contains(g.Text, "data race") }
