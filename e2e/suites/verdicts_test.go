//go:build linux && (amd64 || arm64)

package suites

// This file tests that distkit simulate drops no failure, and accuses no correct test. Each command links a binary, so one command
// runs many tests, and a table has what is to become of each.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/sim/suite"
	"github.com/distkit/dist/internal/testenv/e2e"
	"github.com/distkit/dist/internal/text/transcript"
)

// A fate is what has become of a test or a subtest: its action under -json, and the lists of the summary that name it.
type fate string

const (
	fatePass     fate = "pass"
	fateSkip     fate = "skip"
	fateParent   fate = "fail" // because of a subtest
	fateRed      fate = "fail, failure"
	fateWarning  fate = "pass, warning"
	fateNote     fate = "pass, note"
	fateKnown    fate = "pass, known"
	fateReal     fate = "pass, real Go"
	fateRealRed  fate = "fail, failure, real Go"
	fateRealNote fate = "pass, note, real Go"
)

// A jsonRun is the result of a command with -json.
type jsonRun struct {
	shop
	summary suite.Summary
	actions map[string]string // by test
	logs    map[string]string // by top-level test
	stderr  string
}

// runJSON runs distkit simulate -json with some variables and arguments, and checks its exit status.
func (s shop) runJSON(env, args string, status int) jsonRun {
	s.t.Helper()
	cmd := s.command(env + ` "$DISTKIT" simulate -json ` + args)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	r := jsonRun{shop: s, actions: make(map[string]string), logs: make(map[string]string), stderr: stderr.String()}
	if cmd.ProcessState.ExitCode() != status {
		defer func() { s.t.Errorf("%s: %v, want status %d\n%s", args, err, status, r.summary.Text("")) }()
	}
	lines := strings.Split(strings.TrimSpace(r.stderr), "\n")
	if err := json.Unmarshal([]byte(lines[len(lines)-1]), &struct{ Summary *suite.Summary }{&r.summary}); err != nil {
		s.t.Fatalf("%s: %v\n%s%s", args, err, stdout, r.stderr)
	}
	for line := range bytes.Lines(stdout) {
		var e transcript.Event
		if err := json.Unmarshal(line, &e); err != nil {
			s.t.Fatalf("%q: %v", line, err)
		}
		r.actions[e.Test] = e.Action
		r.logs[transcript.Top(e.Test)] += e.Output
	}
	return r
}

// groupsOf returns the groups that name a test.
func groupsOf(test string, groups []*suite.Group) []*suite.Group {
	return slices.DeleteFunc(slices.Clone(groups), func(g *suite.Group) bool {
		return !slices.ContainsFunc(g.Tests, func(m suite.Member) bool { return m.Test == test })
	})
}

// fateOf returns the fate of a test, and all that is said about it. The worst of its failures stands for the others.
func (r jsonRun) fateOf(test string) (_ fate, said string) {
	words, said := []string{r.actions[test]}, r.logs[transcript.Top(test)]
	add := func(word string, groups []*suite.Group) string {
		if groups = groupsOf(test, groups); len(groups) == 0 {
			return ""
		}
		for _, g := range groups {
			said += word + ": " + g.Text + "\n"
		}
		return word
	}
	s := r.summary
	worst := cmp.Or(add("failure", s.Failures), add("warning", s.Warnings), add("known", s.Known), add("absent", s.Absent))
	words = append(words, worst, add("note", s.Notes), add("real Go", s.NotSimulated))
	return fate(strings.Join(slices.DeleteFunc(words, func(w string) bool { return w == "" }), ", ")), said
}

// expect checks the fate of a test, and what is said about it as e2e.Wrong does.
func (r jsonRun) expect(test string, want fate, says ...string) {
	r.t.Helper()
	got, said := r.fateOf(test)
	if wrong := e2e.Wrong(said, says...); got != want || wrong != nil {
		r.t.Errorf("%s: got %q, want %q; %v\n%s", test, got, want, wrong, said)
	}
}

// replayOf returns the command that repeats the failure or the warning of a test.
func (r jsonRun) replayOf(test string) string {
	r.t.Helper()
	for _, g := range groupsOf(test, slices.Concat(r.summary.Failures, r.summary.Warnings)) {
		if g.Tests[0].Test == test && g.Command != "" {
			return g.Command
		}
	}
	r.t.Fatalf("%s has no replay\n%s", test, r.stderr)
	return ""
}

// placeOf returns an expression for the line of a file that has the comment "at: " and a name.
func (s shop) placeOf(file, name string) string {
	s.t.Helper()
	before, _, ok := bytes.Cut(readFile(s.t, filepath.Join(s.dir, file)), []byte("// at: "+name+"\n"))
	if !ok {
		s.t.Fatalf("%s has no line for %s", file, name)
	}
	return fmt.Sprintf(`%s:%d\b`, regexp.QuoteMeta(filepath.Base(file)), 1+bytes.Count(before, []byte("\n")))
}

// newMarks returns the variable for testdata/dropped.txtar, and a function that lists the traces of real Go.
func newMarks(t *testing.T) (env string, list func() []string) {
	dir := t.TempDir()
	return "MARKS='" + dir + "'", func() (names []string) {
		entries, _ := os.ReadDir(dir)
		for _, e := range entries {
			names = append(names, e.Name())
		}
		return names
	}
}

const (
	hasSeed      = `fails with -seed=\d+`
	needsNothing = `!it needs a slow machine|splits a small write`
)

var slowTests = map[string]string{
	"TestSleep": "slow_test.go", "TestAfter": "slow_test.go", "TestContext": "slow_test.go", "TestConnDeadline": "slow_test.go",
	"TestStopwatch": "slow_test.go", "TestMockPackage": "clocktest/clock.go", "TestFakeType": "jobs.go",
}

func TestSlowMachineAndSplitWriteOnlyWarn(t *testing.T) {
	s := newModule(t, "warnings")
	r := s.runJSON("", "-count=4 -skip='Red|Edge'", 0)
	for test, file := range slowTests {
		r.expect(test, fateWarning, `it needs a slow machine: .* at `+s.placeOf(file, test)+` has to span a pause of \d`)
	}
	r.expect("TestSmallWrite", fateWarning, `splits a small write`)
	s.run(r.replayOf("TestSleep"), 1, `not done after a sleep`, `it needs a slow machine`)

	s.run(`"$DISTKIT" simulate -count=4 -strict -run='TestSleep|TestSmallWrite'`, 1,
		`--- FAIL: TestSleep`, `--- FAIL: TestSmallWrite`, `found a failure in 2 tests`)
}

func TestEdgesOfATimeoutOnlyWarn(t *testing.T) {
	r := newModule(t, "warnings").runJSON("", "-count=4 -run=Edge", 0)
	for _, edge := range []string{"Tie1", "Tie2", "Tie4", "Parent"} {
		r.expect("TestEdge"+edge, fateWarning)
	}
}

func TestWithoutSilencesWarnings(t *testing.T) {
	s := newModule(t, "warnings")
	r := s.runJSON("", "-count=4 -without=pause -run='RedOrder|SmallWrite|"+strings.Join(slices.Sorted(maps.Keys(slowTests)), "|")+"'", 1)
	for test := range slowTests {
		r.expect(test, fatePass)
	}
	r.expect("TestSmallWrite", fateWarning)
	r.expect("TestRedOrder", fateRed, `replay: .* -without=pause `)

	r = s.runJSON("", "-count=4 -without=short-read -run='TestSleep|Write$' -skip=Behind", 0)
	r.expect("TestSleep", fateWarning)
	r.expect("TestSmallWrite", fatePass)
	r.expect("TestRedLargeWrite", fatePass)
}

// A search ends at its first red failure, so the wide margin of seeds costs little.
func TestLookAlikesOfWarningsAreRed(t *testing.T) {
	r := newModule(t, "warnings").runJSON("", "-count=20 -run=Red", 1)
	r.expect("TestRedLease", fateRed, `the lease has expired`, needsNothing)
	r.expect("TestRedTimer", fateRed, `the timer has fired`, needsNothing)
	r.expect("TestRedSleepOfTheCode", fateRed, `not flushed`, needsNothing)
	r.expect("TestRedOrder", fateRed, `an update is lost`, needsNothing)
	r.expect("TestRedSelect", fateRed, `select has never`, needsNothing)
	r.expect("TestRedPanicOnSlowMachine", fateRed, `panic: not done`, needsNothing)
	r.expect("TestRedLargeWrite", fateRed, `half a header`, needsNothing)
	r.expect("TestRedTwoWrites", fateRed, `half a message`, needsNothing)
	r.expect("TestRedBehindWarning", fateRed, `failure: .*an update is lost`, `!failure: .*not done`)
	r.expect("TestRedOnTheLineOfWarning", fateRed, `the count is wrong`)
	r.expect("TestRedBehindSplitWrite", fateRed, `failure: .*half a header`, `!failure: .*half a greeting`)
	r.expect("TestRedLaterOnTheLineOfWarning", fateRed, `failure: .*bad luck: true`)
	r.run(r.replayOf("TestRedOnTheLineOfWarning"), 1, `the count is wrong`, needsNothing)
}

func TestFailuresWithEverySeed(t *testing.T) {
	s := newModule(t, "dropped")
	env, marks := newMarks(t)
	r := s.runJSON(env, "-count=1 -run=Always", 1)
	r.expect("TestAlwaysFailsHere", fateWarning, `with every seed`, `passed once on real Go`)
	r.expect("TestAlwaysFailsAnywhere", fateRed, `on real Go too`)
	r.expect("TestAlwaysPanics", fateRed, `panic: the licence`)
	r.expect("TestAlwaysPanicsBesideFake/panic", fateRed, `panic: the licence`)
	r.expect("TestAlwaysDeadlocks", fateRed, `constant_test.go:\d+`)
	r.expect("TestAlwaysTakesAnHour", fateWarning, `1h0m0s of virtual time.* -timeout of 10m`)
	if got := marks(); !slices.Equal(got, []string{"TestAlwaysFailsHere"}) {
		t.Errorf("real Go has run %q, want only the test whose check fails", got)
	}
}

// The program might have set up what the other test waits for, so real Go is asked, but not for ten minutes.
func TestDeadlockAfterProgramIsShownAtOnce(t *testing.T) {
	s := newModule(t, "dropped")
	env, marks := newMarks(t)
	r := s.runJSON(env, "-count=1 -run='ProgramBeforeDeadlock|DeadlockAfterProgram'", 1)
	r.expect("TestDeadlockAfterProgram", fateRed, hasSeed, `help_test.go:\d+`)
	if wrong := e2e.Wrong(r.stderr, `TestDeadlockAfterProgram of .* `+hasSeed); wrong != nil || marks() != nil {
		t.Errorf("%v; real Go has left %q\n%s", wrong, marks(), r.stderr)
	}
}

func TestNoFlakeIsForgiven(t *testing.T) {
	s := newModule(t, "dropped")
	env, _ := newMarks(t)
	r := s.runJSON(env, "-count=6 -run=Flake", 1)
	for i := range 6 {
		r.expect(fmt.Sprint("TestFlakeLikely", i), fateRed, hasSeed, `!with every seed`)
	}
	r.expect("TestFlakeOnRealGo", fateRealRed, `answered too late`, `flaky on real Go`)
	r.expect("TestFlakeBeforeProgram", fateRealRed, hasSeed, `sold twice`)
	r.expect("TestFlakeBeforeFake", fateRealRed, hasSeed, `sold twice`)
	r.expect("TestFlakeBesideLimits/race", fateRed, `sold twice`, `!has lacked`)
	r.expect("TestFlakeAfterProgram/race", fateRed, `sold twice`)
}

func TestDependenceOnPredecessorPasses(t *testing.T) {
	s := newModule(t, "dropped")
	env, marks := newMarks(t)
	const note = `without the package's other tests`
	r := s.runJSON(env, "-count=1 -run='TestSimulated|TestReal'", 0)
	for _, test := range []string{"TestSimulatedChecks", "TestSimulatedWouldPanic", "TestSimulatedWouldHang"} {
		r.expect(test, fateNote, note)
	}
	r.expect("TestRealChecks", fateNote, note)
	r.expect("TestRealWouldPanic", fateNote, note)
	r.expect("TestRealWouldHang", fateNote, note)
	r.expect("TestRealStartsProgramToo", fateRealNote, note)
	if got := marks(); got != nil {
		t.Errorf("real Go has left %q", got)
	}
}

func TestFailuresAfterTheTestAreRed(t *testing.T) {
	r := newModule(t, "dropped").runJSON("", "-count=1 -run=Late", 1)
	r.expect("TestLatePanic", fateRed, hasSeed, `the pool is closed`, `after the test had returned`)
	r.expect("TestLateError", fateRed, hasSeed, `the reply is wrong`)
	r.expect("TestLateLog", fateRed, hasSeed, `Log in goroutine after`)
	r.expect("TestLateExit", fateRed, hasSeed, `exit status 3`)
	r.expect("TestLateFatal", fateRed, hasSeed, `the server has stopped`)
	r.expect("TestLateButHarmless", fatePass)
	r.run(r.replayOf("TestLatePanic"), 1, `the pool is closed`)
}

func TestCrashAfterTeardownIsNotRed(t *testing.T) {
	newModule(t, "dropped").run(`"$DISTKIT" simulate -count=1 ./teardown`, 0, `no failure found: 2 tests simulated`, `!warning`)
}

func TestOddTestsKeepTheirVerdicts(t *testing.T) {
	r := newModule(t, "dropped").runJSON("", "-count=4 -run=Odd", 1)
	r.expect("TestOddWarningPasses", fatePass)
	r.expect("TestOddWarningFails", fateRed, `sold twice`)
	r.expect("TestOddDeadlinePasses", fateReal)
	r.expect("TestOddDeadlineFails", fateRealRed, `two and two`)
	if goEnv(t, "CGO_ENABLED") == "1" {
		r.expect("TestOddCgo", fateRealRed, `the binding is wrong`)
	}
}

func TestLostOutputIsTrouble(t *testing.T) {
	newModule(t, "dropped").run(`"$DISTKIT" simulate -json -run=OddWarningPasses >/dev/full`, 2, `no space left`)
}

func TestTestsThatDisturbEachOtherAreRed(t *testing.T) {
	r := newModule(t, "together").runJSON("", "-count=1 -skip=idy", 1)
	r.expect("TestVictim", fateRed, `the currency is USD`, `together with TestPolluter\n`, `!Bystander|TestInvoice|TestReceipt`)
	r.run(r.replayOf("TestVictim"), 1, `the currency is USD`, `TestPolluter`, `2 tests simulated`)

	loser, winner := "TestInvoice", "TestReceipt"
	if r.actions[loser] != "fail" {
		loser, winner = winner, loser
	}
	r.expect(loser, fateRed, `the printer is busy`, `together with `+winner+`\n`, `!Bystander|TestVictim|TestPolluter`)
	r.run(r.replayOf(loser), 1, `the printer is busy`, winner, `2 tests simulated`)
	for i := range 16 {
		r.expect(fmt.Sprintf("TestBystander%02d", i+1), fatePass)
	}
}

func TestCleanerOnRealGoCounts(t *testing.T) {
	s := newModule(t, "together")
	s.runJSON("", "-count=1 -run=Untidy", 1).expect("TestUntidyChecks", fateRed, `the locale is fr`, `TestUntidyLitters`)
	s.run(`"$DISTKIT" simulate -count=1 -run=Tidy`, 0, `no failure found`)
}

// In each of these, go test has the same verdict every time.
func TestTestsThatAffectEachOther(t *testing.T) {
	s := newModule(t, "related")
	r := s.runJSON("", "-count=2 -timeout=90s -run='Warned|Spoils|Skip|Many' .", 1)
	r.expect("TestWarnedVictim", fateRed, `TestWarnedCulprit`)
	for _, test := range []string{"TestSpoilsVictim", "TestSkipUses", "TestMany/last"} {
		if r.actions[test] != "fail" {
			t.Errorf("%s: got %q, want a failure", test, r.actions[test])
		}
	}
	s.run(`"$DISTKIT" simulate -count=4 -run=Stack .`, 0, `no failure found`)
	s.run(`"$DISTKIT" simulate -count=1 -strict -run=Parallel .`, 0, `note: `)
	s.run(`"$DISTKIT" simulate -count=1 -timeout=90s -run=Minute .`, 0, `warning: example.com/related: .*\n  it takes 2m0s of virtual time`)
}

func TestShuffleChangesTheOrder(t *testing.T) {
	s := newModule(t, "together")
	// Under go test, the first number keeps the order of two tests, and the second swaps them.
	s.run(`"$DISTKIT" simulate -count=1 -shuffle=1 ./order`, 0, `no failure found`)
	s.run(`"$DISTKIT" simulate -count=1 -shuffle=2 ./order`, 1, `it is used`, `replay: .* -shuffle=2 `)

	r := s.runJSON("", "-count=20 -shuffle=on ./order", 1)
	r.expect("TestFresh", fateRed, `together with TestUses\n`, `replay: .* -shuffle=\d+ `)
	s.run(r.replayOf("TestFresh"), 1, `it is used`)
}

func TestOnlyTheSubtestFallsBack(t *testing.T) {
	r := newModule(t, "subtests").runJSON("", "-count=1 -run=FallsBack", 1)
	r.expect("TestFallsBack", fatePass, `simulated: true`, `!simulated: false`, `!fatal error`)
	for test, want := range map[string]fate{
		"first": fatePass, "a_program_(true)": fateReal, "profile": fateReal, "skips": fateSkip, "last": fatePass,
		"parallel": fatePass, "parallel/a": fateReal, "parallel/b": fateReal, "parallel/c": fateReal, "parallel/plain": fatePass,
	} {
		r.expect("TestFallsBack/"+test, want)
	}
	r.expect("TestFallsBackAndFails", fateParent)
	r.expect("TestFallsBackAndFails/good", fateReal)
	r.expect("TestFallsBackAndFails/bad", fateRealRed, `false has failed`)
	r.expect("TestFallsBackAndFails/last", fatePass)
}

func TestSubtestOnRealGoKeepsItsSiblings(t *testing.T) {
	r := newModule(t, "subtests").runJSON("", "-count=1 -run=Related", 1)
	for test, want := range map[string]string{
		"TestRelatedBySetUp": "pass", "TestRelatedByCount": "pass",
		"TestRelatedByOrder": "fail", "TestRelatedByPath": "fail", "TestRelatedBySkip": "fail", "TestRelatedByReturn": "fail",
	} {
		if got, said := r.fateOf(test); r.actions[test] != want || strings.Contains(string(got), "warning") {
			t.Errorf("%s: got %q, want %q as under go test\n%s", test, got, want, said)
		}
	}
}

func TestFailingSubtestIsNamed(t *testing.T) {
	s := newModule(t, "subtests")
	r := s.runJSON("", "-count=6 -run='Red|^Test$'", 1)
	r.expect("TestRedAfterPanic/panics", fateRed, `out of stock`)
	r.expect("TestRedAfterPanic/passes", fatePass)
	r.expect("TestRedAfterPanic/race", fateRed, `sold twice`)
	r.expect("TestRedSpecs", fateRed, `failure: `+s.placeOf("subtests_test.go", "TestRedSpecs")+`: Expected <int>: 2 to equal <int>: 1`)

	r.expect("Test", fateParent)
	r.expect("Test/inside", fatePass)
	r.expect("Test/passes", fatePass)
	r.expect("Test/outside", fateRed, `sold twice`, `!exit status`)

	const narrow, dependent = "TestRedAmongSiblings/a+b_(c)", "TestRedAfterSibling/sells"
	r.expect(narrow, fateRed)
	r.expect("TestRedAmongSiblings/after", fatePass)
	s.run(r.replayOf(narrow), 1, `the last seat is gone`, `!Siblings/before`, `!Siblings/after`)
	r.expect(dependent, fateRed, `is open: true`, `!is open: false`)
	s.run(r.replayOf(dependent), 1, `is open: true`, `!is open: false`)
}

func TestFlagsApplyBesideNodes(t *testing.T) {
	s := newDistModule(t)
	s.appendTo("bootstrap/leak_test.go", `package bootstrap

import (
	"testing"
	"time"
)

func TestLeaksIn2031(t *testing.T) {
	if time.Now().Year() == 2031 {
		go func() { <-make(chan int) }()
	}
}
`)
	s.run("go generate ./bootstrap", 0)
	before := s.files()
	const flags, quiet = "-leaks -date=2031-06-01 ", `!(?i)no effect|not apply|ignored`
	for _, search := range []string{"-count=6", "-for=1s"} {
		r := s.runJSON("", flags+search+" ./bootstrap", 1)
		r.expect("TestLeaksIn2031", fateRed, `leak_test.go:10`, `replay: .* -date=2031-06-01`, quiet)
		r.expect("TestNodes", fatePass, `fingerprint`, quiet)
		if search == "-count=6" { // a busy machine has few seeds in a second
			r.expect("TestPlain", fateRed, `sold twice`, quiet)
		}
		if wrong := e2e.Wrong(r.stderr+r.logs[""], quiet); wrong != nil {
			t.Errorf("%s: %v\n%s%s", search, wrong, r.logs[""], r.stderr)
		}
	}
	if after := s.files(); !slices.Equal(after, before) {
		t.Errorf("the module has changed from %q to %q", before, after)
	}
}
