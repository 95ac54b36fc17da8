//go:build linux && (amd64 || arm64)

package suites

// This file tests what only -for does.

import (
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

// rareSeeds gives each faulty fixture a wide margin.
const rareSeeds = "-real=false -count=60 "

// expectReplays checks that the replay of a failure repeats it, with -shrunk and without, and that switching a kind off ends that.
func (r jsonRun) expectReplays(test, kind string, says ...string) {
	r.t.Helper()
	replay := r.replayOf(test)
	whole := regexp.MustCompile(` '?-shrunk=\S+`).ReplaceAllString(replay, "")
	if whole == replay {
		r.t.Errorf("the replay is not shrunk: %s", replay)
	}
	r.run(replay, 1, says...)
	r.run(whole, 1, says...)
	r.run(whole+" -without="+kind, 0)
}

func TestStall(t *testing.T) {
	s := newModule(t, "rare")
	r := s.runJSON("", rareSeeds+"-with=stall -run=Stall", 1)
	r.expect("TestStallSleep", fateRed, `it needs a delay of 32ms`, `a goroutine stalled for 32ms at store.go:`)
	r.expect("TestStallTimeoutOfTheCode", fateRed, `it needs a goroutine that stalls`, `stalled for 32ms`)
	r.expect("TestStallTwoSleeps", fatePass)
	r.expect("TestStallFixed", fatePass)
	r.expect("TestStallNotInInit", fatePass)
	r.expectReplays("TestStallSleep", "stall", `stalled for 32ms`)
	r.expectReplays("TestStallTimeoutOfTheCode", "pause", `timed out`, `it needs a goroutine that stalls`)

	r = s.runJSON("", rareSeeds+"-with=long-stall -run='TwoSleeps|StallFixed'", 1)
	r.expect("TestStallTwoSleeps", fateRed, `stalled for 256ms`, `it needs a delay of 256ms`)
	r.expect("TestStallFixed", fatePass)
	r.expectReplays("TestStallTwoSleeps", "long-stall", `stalled for 256ms`)
}

func TestNewSecondAndNewDay(t *testing.T) {
	r := newModule(t, "rare").runJSON("", rareSeeds+"-with=new-second,new-day -run=Clock", 1)
	r.expect("TestClockSecond", fateRed, `it needs a second that ends`, `!a day that ends`)
	r.expect("TestClockDay", fateRed, `it needs a day that ends`, `!a second that ends`)
	r.expect("TestClockFixed", fatePass)
	r.expectReplays("TestClockSecond", "new-second", `another stamp`)
	r.expectReplays("TestClockDay", "new-day", `another file`)
}

func TestReusedPort(t *testing.T) {
	r := newModule(t, "rare").runJSON("", rareSeeds+"-with=reused-port -run=Port", 1)
	r.expect("TestPortTwice", fateRed, `address already in use`, `it needs a port that is handed out again`)
	r.expect("TestPortNamesAClient", fateRed, `two clients have one name`, `it needs a port that is handed out again`)
	r.expect("TestPortFixed", fatePass)
	r.expect("TestPortNeighbourIsUnused", fatePass)
	r.expectReplays("TestPortTwice", "reused-port", `address already in use`)
}

// Each search ends at its failure, so the hour is never used.
func TestOnlyForDrawsRareVariations(t *testing.T) {
	s := newModule(t, "rare")
	faulty := []string{"TestStallTimeoutOfTheCode", "TestClockDay", "TestPortTwice"}
	for _, test := range faulty {
		run := "-run=^" + test + "$ "
		s.runJSON("", rareSeeds+run, 0).expect(test, fatePass)
		s.runJSON("", run+"-real=false -for=1h", 1).expect(test, fateRed, `replay: .* -with=`)
	}
}

func TestKnownFailureKeepsItsRareVariation(t *testing.T) {
	s := newModule(t, "rare")
	const test = "TestStallTimeoutOfTheCode"
	flags := "-real=false -run=" + test + " -known='" + filepath.Join(t.TempDir(), "known.toml") + "' "
	s.runJSON("", flags+rareSeeds+"-with=stall -accept", 0).expect(test, fateKnown)
	s.runJSON("", flags, 0).expect(test, fateKnown)
}

func TestForRepeatsOnRealGo(t *testing.T) {
	s := newModule(t, "rare")
	env, _ := newMarks(t)
	r := s.runJSON(env, "-for=1h -without=pause -run='Fails|Panics' ./real", 1)
	r.expect("TestFailsLate", fateRealRed, `the seventh run`, `flaky on real Go`)
	r.expect("TestFailsAtOnce", fateRealRed, `the second run`, `flaky on real Go`)
	r.expect("TestPanics/real", fateRealRed, `flaky on real Go`, `panic: the fourth run`)
	if want := 6 + 2 + 3 + 3*10; r.summary.Repetitions != want { // ten more runs tell how common each failure is
		t.Errorf("got %d repetitions, want %d", r.summary.Repetitions, want)
	}

	env, marks := newMarks(t)
	r = s.runJSON(env, "-for=1h -failfast -without=pause -run='Correct|Last' ./real", 1)
	r.expect("TestCorrectSetUp", fateReal)
	r.expect("TestCorrectAfterSetUp", fateReal)
	if got := marks(); !slices.Contains(got, "TestCorrectSetUp-2") || !slices.Contains(got, "TestCorrectAfterSetUp-3") {
		t.Errorf("the correct tests have not been repeated: %q", got)
	}
}
