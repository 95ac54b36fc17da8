//go:build linux && (amd64 || arm64)

package suites

// This file tests that distkit simulate drops no failure, and accuses no correct test. Each command links a binary, so one command
// runs many tests, and a table has what is to become of each.

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/json"
	"fmt"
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
	fatePass    fate = "pass"
	fateSkip    fate = "skip"
	fateParent  fate = "fail" // because of a subtest
	fateRed     fate = "fail, failure"
	fateNote    fate = "pass, note"
	fateKnown   fate = "pass, known"
	fateReal    fate = "pass, real Go"
	fateRealRed fate = "fail, failure, real Go"
)

// A jsonRun is the result of a command with -json.
type jsonRun struct {
	shop
	summary suite.Summary
	actions map[string]string // by test
	logs    map[string]string // by top-level test
	outputs map[string]string // by test or subtest
	stderr  string
}

// runJSON runs distkit simulate -json with some variables and arguments, and checks its exit status.
func (s shop) runJSON(env, args string, status int) jsonRun {
	s.t.Helper()
	stderr := filepath.Join(s.t.TempDir(), "stderr") // a pipe would get no progress
	cmd := s.command(env + ` "$DISTKIT" simulate -json ` + args + ` 2>'` + stderr + `'`)
	stdout, err := cmd.Output()
	r := jsonRun{shop: s, actions: make(map[string]string), logs: make(map[string]string), outputs: make(map[string]string), stderr: string(readFile(s.t, stderr))}
	if cmd.ProcessState.ExitCode() != status {
		defer func() { s.t.Errorf("%s: %v, want status %d\n%s", args, err, status, r.summary.Text("")) }()
	}
	lines := strings.Split(strings.TrimSpace(string(stdout)), "\n")
	if err := json.Unmarshal([]byte(lines[len(lines)-1]), &struct{ Summary *suite.Summary }{&r.summary}); err != nil {
		s.t.Fatalf("%s: %v\n%s%s", args, err, stdout, r.stderr)
	}
	for line := range bytes.Lines(stdout) {
		var e transcript.Event
		if err := json.Unmarshal(line, &e); err != nil {
			s.t.Fatalf("%q: %v", line, err)
		}
		if e.Action != "output" {
			r.actions[e.Test] = e.Action
		}
		r.outputs[e.Test] += e.Output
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
	worst := cmp.Or(add("failure", s.Failures), add("known", s.Known), add("absent", s.Absent))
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

// replayOf returns the command that repeats the failure of a test.
func (r jsonRun) replayOf(test string) string {
	r.t.Helper()
	for _, g := range groupsOf(test, r.summary.Failures) {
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
	needsNothing = `!it needs a delay`
)

var slowTests = []string{"TestSleep", "TestAfter", "TestContext", "TestConnDeadline", "TestStopwatch", "TestLease"}

func TestFailuresSayTheirDelay(t *testing.T) {
	s := newModule(t, "delays")
	r := s.runJSON("", "-real=false -count=20", 1)
	for _, test := range slowTests {
		r.expect(test, fateRed, `it needs a delay of [1-8][.\d]*ms`)
	}
	r.expect("TestRedOrder", fateRed, `an update is lost`, needsNothing)
	r.expect("TestRedSelect", fateRed, `select has never`, needsNothing)
	r.expect("TestRedLargeWrite", fateRed, `half a header`, needsNothing)
	r.expect("TestRedTwoWrites", fateRed, `half a message`, needsNothing)
	r.expect("TestSmallWrite", fatePass)
	r.expect("TestSafeWait", fatePass)
	if first, last := r.summary.Failures[0], r.summary.Failures[len(r.summary.Failures)-1]; first.Delay != 0 || last.Delay == 0 {
		t.Errorf("those that need no delay are to come first:\n%s", r.summary.Text(""))
	}
	s.run(r.replayOf("TestSleep"), 1, `not done after a sleep`, `it needs a delay`)
	s.runJSON("", "-real=false -count=20 -with=stall -run=SafeWait", 0).expect("TestSafeWait", fatePass)
}

func TestSwitchesOfVariations(t *testing.T) {
	s := newModule(t, "delays")
	r := s.runJSON("", "-real=false -count=4 -strict -without=pause -run='RedOrder|SmallWrite|"+strings.Join(slowTests, "|")+"'", 1)
	for _, test := range slowTests {
		r.expect(test, fatePass)
	}
	r.expect("TestSmallWrite", fateRed, `it needs a short read`, `replay: .* -strict `)
	r.expect("TestRedOrder", fateRed, `replay: .* -without=pause `)
	s.run(r.replayOf("TestSmallWrite"), 1, `half a greeting`)
	s.runJSON("", "-real=false -count=4 -strict -without=short-read -run='Write$'", 0)
}

func TestFailuresWithEverySeed(t *testing.T) {
	s := newModule(t, "dropped")
	for flags, onReal := range map[string]int{"-real=true": 4, "-real=false": 2} {
		env, marks := newMarks(t)
		r := s.runJSON(env, flags+" -count=1 -run=Always", 1)
		r.expect("TestAlwaysFailsHere", fateReal, `it fails in every trial, but not on real Go`, `the licence has expired`)
		r.expect("TestAlwaysFailsAnywhere", fateRed, hasSeed, `on real Go too`)
		r.expect("TestAlwaysPanics", fateReal, `panic: the licence`)
		r.expect("TestAlwaysPanicsBesideFake/panic", fateReal, `panic: the licence`)
		r.expect("TestAlwaysDeadlocks", fateRed, `constant_test.go:\d+`, `waits for its own lock`)
		r.expect("TestAlwaysTakesAnHour", fatePass)
		if got := marks(); len(got) != onReal {
			t.Errorf("%s: real Go has run %q, want %d tests", flags, got, onReal)
		}
		s.run(groupsOf("TestAlwaysFailsHere", r.summary.NotSimulated)[0].Command, 1, `the licence has expired`)
	}
	s.runJSON("", "-date=2040-01-01 -run=AlwaysFailsHere", 1).expect("TestAlwaysFailsHere", fateRed, hasSeed)
}

// go test would take ten minutes to agree.
func TestHangIsShownAtOnce(t *testing.T) {
	env, _ := newMarks(t)
	r := newModule(t, "dropped").runJSON(env, "-count=1 -timeout=15s -run='ProgramBeforeDeadlock|DeadlockAfterProgram'", 1)
	r.expect("TestDeadlockAfterProgram", fateRed, hasSeed, `help_test.go:\d+`, `on real Go too`)
	if wrong := e2e.Wrong(r.stderr, `TestDeadlockAfterProgram of .* `+hasSeed); wrong != nil {
		t.Errorf("%v\n%s", wrong, r.stderr)
	}
}

func TestNeverGreenerThanGoTest(t *testing.T) {
	s := newModule(t, "greener")
	r := s.runJSON("", "-count=1 .", 1)
	r.expect("TestComputesTooLong", fateRed, `takes too long`, `it fails on real Go`)
	r.expect("TestSiblingOfAProgram/checks", fateRed, `a line has 100 columns`)
	r.expect("TestReadsItsExecutable", fateReal, `the contents of its executable`)
	r.expect("TestDeepRecursion", fateReal, `a stack of more than 128 MiB`)
	s.runJSON("", "-count=1 -real=false .", 0).expect("TestComputesTooLong", fatePass)
}

func TestFailureOnRealGoGetsAReplay(t *testing.T) {
	s := newModule(t, "greener")
	env := "UNIQUE=" + rand.Text()
	s.runJSON(env, "./rare", 0).expect("TestRare", fatePass)
	r := s.runJSON(env+" UNLUCKY=1", "./rare", 1) // the trials are cached by now
	r.expect("TestRare", fateRed, hasSeed, `bad luck`)
	s.run(r.replayOf("TestRare"), 1, `bad luck`)
}

// The trials may see the directory while go test has it.
func TestGoTestDisturbsNoTrial(t *testing.T) {
	t.Parallel()
	expectPasses := func(r jsonRun) {
		for _, test := range []string{"TestScratch", "TestLeavesFile", "TestEditsFile", "TestReplacesFile", "TestRemovesFile"} {
			r.expect(test, fatePass)
		}
	}
	t.Run("for", func(t *testing.T) { // on a busy machine, that time may be too short to find the flake
		expectPasses(newModule(t, "greener").runJSON("", "-for=4s -skip=Flake ./scratch", 0))
	})
	t.Run("count", func(t *testing.T) {
		r := newModule(t, "greener").runJSON("", "-count=20 ./scratch", 1)
		expectPasses(r)
		r.expect("TestFlakeBesideFiles", fateRed, `an update is lost`)
	})
}

func TestTheMachineIsTheUsers(t *testing.T) {
	s := newModule(t, "greener")
	temp := filepath.Join(t.TempDir(), "for go")
	if err := os.Mkdir(temp, 0o700); err != nil {
		t.Fatal(err)
	}
	r := s.runJSON(fmt.Sprintf("TZ=America/Chicago GOTMPDIR='%s' LENGTH=%d", temp, len(temp)), "-count=20 ./machine", 1)
	for _, test := range []string{"TestZone", "TestTempDir", "TestPrivateAddress", "TestLoopback"} {
		r.expect(test, fatePass)
	}
	r.expect("TestWritesDuringCleanup", fateRed, `directory not empty`, `replay: TZ=America/Chicago `)
	r.expect("TestLocksInTwoOrders", fateRed, `deadlock: each of these goroutines`)
	r.expect("TestLeavesALockAndATimer", fatePass)
	r.expect("TestHashesAPointer", fateRed, `the last shard`)
	for _, variables := range []int{30, 3000} {
		s.run(fmt.Sprintf("$(seq -f UNRELATED_%%g=1 %d) %s", variables, r.replayOf("TestHashesAPointer")), 1, `the last shard`)
	}
	if left, _ := os.ReadDir(temp); len(left) > 0 {
		t.Errorf("it has left %v", left)
	}
}

func TestNoFlakeIsForgiven(t *testing.T) {
	s := newModule(t, "dropped")
	env, _ := newMarks(t)
	r := s.runJSON(env, "-count=6 -run=Flake", 1)
	for i := range 6 {
		r.expect(fmt.Sprint("TestFlakeLikely", i), fateRed, hasSeed, `!with every seed`)
	}
	r.expect("TestFlakeOnRealGo", fateRealRed, `answered too late`, `it fails on real Go`)
	r.expect("TestFlakeBeforeProgram", fateRealRed, hasSeed, `sold twice`)
	r.expect("TestFlakeBeforeFake", fateRed, hasSeed, `sold twice`)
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
	for _, test := range []string{"TestRealChecks", "TestRealWouldPanic", "TestRealWouldHang", "TestRealStartsProgramToo"} {
		r.expect(test, fateReal)
	}
	if got := marks(); got != nil {
		t.Errorf("real Go has left %q", got)
	}
	s.runJSON(env, "-count=1 -real=false -run='TestSimulated|TestRealSetsUp|TestRealChecks'", 0).expect("TestRealChecks", fateReal)
}

func TestFailuresAfterTheTestAreRed(t *testing.T) {
	r := newModule(t, "dropped").runJSON("", "-count=1 -real=false -run=Late", 1)
	r.expect("TestLatePanic", fateRed, hasSeed, `the pool is closed`, `after the test had returned`)
	r.expect("TestLateError", fateRed, hasSeed, `the reply is wrong`)
	r.expect("TestLateLog", fateRed, hasSeed, `Log in goroutine after`)
	r.expect("TestLateExit", fateRed, hasSeed, `exit status 3`)
	r.expect("TestLateFatal", fateRed, hasSeed, `the server has stopped`)
	r.expect("TestLateButHarmless", fatePass)
	r.run(r.replayOf("TestLatePanic"), 1, `the pool is closed`)
}

func TestCrashAfterTeardownIsNotRed(t *testing.T) {
	newModule(t, "dropped").run(`"$DISTKIT" simulate -count=1 ./teardown`, 0, `no failure found: 2 tests simulated`)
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

func TestLostOutputIsInfrastructureError(t *testing.T) {
	newModule(t, "dropped").run(`"$DISTKIT" simulate -json -run=OddWarningPasses >/dev/full`, 2, `no space left`)
}

func TestTestsThatDisturbEachOtherAreRed(t *testing.T) {
	r := newModule(t, "together").runJSON("", "-count=1 -real=false -skip=idy", 1)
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

func TestHangAmongOtherTestsIsRed(t *testing.T) {
	r := newModule(t, "together").runJSON("", "-count=5 -real=false ./gate", 1)
	r.expect("TestEnters", fateRed, `the test hangs`, `together with TestShuts`)
}

func TestFailureAfterAnotherSaysSo(t *testing.T) {
	r := newModule(t, "together").runJSON("", "-count=1 ./port", 1)
	r.expect("TestKeepsThePort", fateRed, `together with TestBreaks\n`)
	r.expect("TestNeedsThePort", fateRed, `it fails after TestKeepsThePort has failed in the same trial`)
}

// Each copy is flaky by itself, and some first fail in a shared trial.
func TestNeighboursAreNotBlamed(t *testing.T) {
	r := newModule(t, "together").runJSON("", "-count=1 -real=false ./copies", 1)
	for test, log := range r.logs {
		if strings.Contains(log, "together with") {
			t.Errorf("%s blames others:\n%s", test, log)
		}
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
	r := s.runJSON("", "-count=2 -timeout=90s -run='Spoils|Skip|Many' .", 1)
	for _, test := range []string{"TestSpoilsVictim", "TestSkipUses", "TestMany/last"} {
		if r.actions[test] != "fail" {
			t.Errorf("%s: got %q, want a failure", test, r.actions[test])
		}
	}
	s.run(`"$DISTKIT" simulate -count=4 -run=Stack .`, 0, `no failure found`)
	s.run(`"$DISTKIT" simulate -count=1 -run=Parallel .`, 0, `no failure found`)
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
	r.expect("TestFallsBack", fatePass, `fingerprint`, `!fatal error`)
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
		if got, said := r.fateOf(test); r.actions[test] != want {
			t.Errorf("%s: got %q, want %q as under go test\n%s", test, got, want, said)
		}
	}
}

func TestFailingSubtestIsNamed(t *testing.T) {
	s := newModule(t, "subtests")
	r := s.runJSON("", "-count=6 -real=false -run='Red|^Test$'", 1)
	r.expect("TestRedBehindItsPrefix//orders/7", fateRed, `sold twice`)
	s.run(r.replayOf("TestRedBehindItsPrefix//orders/7"), 1, `sold twice`)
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
		r.expect("TestNodes", fatePass, `fingerprint`, `!not simulated`, quiet)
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
