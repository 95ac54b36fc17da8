//go:build linux && (amd64 || arm64)

package suites

// This file tests what distkit simulate takes from earlier runs: known failures, and cached passes.

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestKnownFailures(t *testing.T) {
	s := newModule(t, "known")
	const flags = "-count=5 -known=known.toml"
	s.run(`"$DISTKIT" simulate -accept `+flags, 0)
	accepted := readFile(t, filepath.Join(s.dir, "known.toml"))
	if bytes.Contains(accepted, []byte(s.dir)) {
		t.Errorf("the file has the path of this checkout:\n%s", accepted)
	}

	source := filepath.Join(s.dir, "known_test.go")
	writeFile(t, source, bytes.Replace(readFile(t, source), []byte("\nfunc "), []byte("\nfunc TestAdded(t *testing.T) {\n\tt.Log(1)\n}\n\nfunc "), 1))
	simulated, onReal := []string{"TestTwoChecks", "TestRows", "TestSubtests/old", "TestVictim"}, []string{"TestProgram", "TestProgramAgain"}
	r := s.runJSON("", flags, 0)
	for _, test := range simulated {
		r.expect(test, fateKnown)
	}
	for _, test := range onReal {
		r.expect(test, "pass, known, real Go")
	}

	r = s.runJSON("MORE=1", flags, 1)
	r.expect("TestTwoChecks", fateRed, `failure: .*the tax`, `!\nfailure: .*the total`)
	r.expect("TestRows", fateRed, `failure: .*pears`)
	r.expect("TestSubtests/old", fateKnown)
	r.expect("TestSubtests/new", fateRed)
	r.expect("TestVictim", fateRed, `failure: .*the rate`)
	for _, test := range onReal {
		r.expect(test, fateRealRed, `prints nonsense`)
	}

	r = s.runJSON("FIXED=1", "-count=1 -known=known.toml", 0)
	for _, test := range simulated {
		r.expect(test, "pass, absent")
	}
	for _, test := range onReal {
		r.expect(test, "pass, absent, real Go")
	}
	if now := readFile(t, filepath.Join(s.dir, "known.toml")); !bytes.Equal(now, accepted) {
		t.Errorf("without -accept, the file has changed from\n%s\nto\n%s", accepted, now)
	}
}

func TestKnownFailuresHideNothingWorse(t *testing.T) {
	s := newModule(t, "known")
	const flags = "-count=2 -known=known.toml ./worse"
	s.run(`"$DISTKIT" simulate -accept `+flags, 0)
	r := s.runJSON("", flags, 0)
	if r.summary.Absent != nil || r.summary.Unfinished > 0 {
		t.Errorf("after -accept:\n%s", r.summary.Text(""))
	}
	r = s.runJSON("WORSE=1", flags, 1)
	r.expect("TestTable", fateRed, `worse than the known failure`)
	r.expect("TestFlake", fateRed, `worse than the known failure`)
	r.expect("TestParent", fateRealRed, `all orders are lost`)
	r.expect("TestSettings", fateRealRed, `the level is off`)
	r.expect("TestAfterThePanic", fateRealRed, `it is worse`)
	r.expect("TestLatin", fateKnown)
}

func TestKnownFailureHidesNoneOfTestMain(t *testing.T) {
	s := newModule(t, "known")
	const command = `"$DISTKIT" simulate -known=known.toml `
	s.run(command+"-accept ./leaks", 0)
	s.run(command+"./leaks", 0, `known failures:\n  TestKnown .*\n\n`)
	s.run("WORSE=1 "+command+"./leaks", 1, `a handle has leaked`, `outside its tests`)
}

func TestAcceptKeepsItsFindings(t *testing.T) {
	s := newModule(t, "known")
	cmd := s.command(`"$DISTKIT" simulate -real=false -for=1h -run=TwoChecks -accept -known=known.toml`)
	pipe, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	for lines := bufio.NewScanner(pipe); lines.Scan(); {
		if strings.Contains(lines.Text(), "fails with -seed") {
			cmd.Process.Signal(os.Interrupt)
		}
	}
	cmd.Wait() // it has no verdict
	if text := readFile(t, filepath.Join(s.dir, "known.toml")); !bytes.Contains(text, []byte("the total is wrong")) {
		t.Errorf("after Ctrl-C, the file has:\n%s", text)
	}
}

func TestBadFileOfKnownFailures(t *testing.T) {
	s := newModule(t, "known")
	s.run(`"$DISTKIT" simulate -known=missing.toml`, 2, `missing.toml`, `-accept`)
	s.run(`"$DISTKIT" simulate -accept`, 2, `-known`)
	writeFile(t, filepath.Join(s.dir, "inline.toml"), []byte("failure = []\n"))
	s.run(`"$DISTKIT" simulate -known=inline.toml -accept ./leaks`, 2, `inline.toml has no list`, `test = 'TestKnown'`)
	for text, want := range map[string]string{
		"[[failure]]\n<<<<<<< HEAD\n":                    `bad.toml:2: .*correct the line`,
		"[[failure]]\npakage = 'example.com/known'\n":    `bad.toml:2: unknown key .*pakage`,
		"[[failure]]\npackage = 'example.com/known'\n":   `bad.toml: entry 1 lacks .*signature`,
		"[[failure]]\ntest = 'TestRows'\nseed = 'one'\n": `bad.toml:3: `,
	} {
		name := filepath.Join(s.dir, "bad.toml")
		writeFile(t, name, []byte(text))
		s.run(`"$DISTKIT" simulate -known=bad.toml`, 2, want)
		s.run(`"$DISTKIT" simulate -known=bad.toml -accept`, 2, want)
		if now := readFile(t, name); string(now) != text {
			t.Errorf("the file has changed from %q to %q", text, now)
		}
	}
}

// A cachedModule is testdata/cached.txtar, of which the user's cache has no result yet.
type cachedModule struct {
	shop
	unique string
	month  time.Month
}

func newCachedModule(t *testing.T) cachedModule {
	s := newModule(t, "cached")
	filepath.Walk(s.dir, func(name string, _ fs.FileInfo, _ error) error { // go test caches nothing that has read a new file
		return os.Chtimes(name, time.Time{}, time.Now().Add(-time.Hour))
	})
	return cachedModule{s, rand.Text(), time.Now().UTC().Month()}
}

// check runs distkit simulate with some variables and arguments, and checks whether it has used a cached result.
func (m cachedModule) check(when string, wantsHit bool, env, args string, status int, want ...string) {
	m.t.Helper()
	out := m.run(fmt.Sprintf(`NOW= UNIQUE=%s %s "$DISTKIT" simulate %s`, m.unique, env, args), status, want...)
	if time.Now().UTC().Month() != m.month {
		m.t.Skip("the month has turned, and with it the simulated date")
	}
	if isHit := strings.Contains(out, " cached)"); isHit != wantsHit {
		m.t.Errorf("%s: cached is %v, want %v\n%s", when, isHit, wantsHit, out)
	}
}

func TestCacheFollowsInputs(t *testing.T) {
	const hit, miss, args = true, false, "-run=Inputs"
	m := newCachedModule(t)
	m.check("at first", miss, "", args, 0)
	m.check("again", hit, "", args, 0, `ok  \texample.com/cached\t\(cached\)`)
	m.appendTo("testdata/unread", "two")
	m.appendTo("notes.txt", "new")
	m.check("after unrelated changes", hit, "UNRELATED=1", args, 0)

	read := filepath.Join(m.dir, "testdata/read")
	info, err := os.Stat(read)
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, read, []byte("two\n"))
	if err := os.Chtimes(read, time.Time{}, info.ModTime()); err != nil {
		t.Fatal(err)
	}
	m.check("after a file has changed, but neither its size nor its time", miss, "", args, 0)
	m.appendTo("testdata/listed/b", "")
	m.check("after a directory has grown", miss, "", args, 0)
	m.appendTo("testdata/missing", "")
	m.check("after a file has appeared", miss, "", args, 0)
	m.check("after a variable is set, if only to nothing", miss, "COLOUR=", args, 0)
	m.check("with all those changes again", hit, "COLOUR=", args, 0)
	m.check("with a flag", miss, "COLOUR=", args+" -short", 0)
	m.check("with -count", miss, "COLOUR=", args+" -count=1", 0)
}

func TestCacheFollowsTheWholeEnvironment(t *testing.T) {
	m := newCachedModule(t)
	m.check("at first", false, "", "-run=Environ", 0)
	m.check("again", true, "", "-run=Environ", 0)
	m.check("with any other variable", false, "UNRELATED=1", "-run=Environ", 0)
}

func TestCacheHasNoSecrets(t *testing.T) {
	m := newCachedModule(t)
	for _, isHit := range []bool{false, true} {
		m.check("with -v", isHit, "", "-v -run=LogsSecret", 0, `"token":"\*\*\*"`, `!made-up`)
	}
	m.run(`grep -r `+m.unique+` "${XDG_CACHE_HOME:-$HOME/.cache}"/dist/results`, 1)
}

func TestCacheHidesNoFailure(t *testing.T) {
	m := newCachedModule(t)
	m.check("at first", false, "", "-run='Plain|Program' -shuffle=1", 0) // which keeps go test from using its cache
	m.appendTo("testdata/broken", "")
	m.check("with a broken program", true, "", "-run='Plain|Program' -shuffle=1", 1, `the tool is broken`, `!\t\(cached\)`)
	m.check("a failure", false, "", "-run=Fails", 1)
	m.check("the failure again", false, "", "-run=Fails", 1, `out of stock`)
}

func TestCostlyTestIsNamed(t *testing.T) {
	s := newModule(t, "cached")
	// A trial has no real clock, so this finds how much work takes a second here. Half of that would be costly too.
	block, least := make([]byte, 64<<10), time.Hour
	for range 200 {
		began := time.Now()
		sha256.Sum256(block)
		least = min(least, time.Since(began))
	}
	s.run(fmt.Sprintf(`BLOCKS=%d "$DISTKIT" simulate -real=false -count=1 -p=1 -run=Costly`, time.Second/least), 0,
		`costly tests have had fewer seeds.*\n  TestCostly in example.com/cached: only [234] seeds`)
}

func TestCacheFollowsATestMainThatExits(t *testing.T) {
	s, env := newModule(t, "ci"), "UNIQUE="+rand.Text()
	s.run(env+` "$DISTKIT" simulate ./exits`, 0, `0 tests simulated`)
	s.run(env+` INTEGRATION=1 "$DISTKIT" simulate ./exits`, 1, `found a failure`, `\nreplay: `)
}

func TestEntryForAWholeTest(t *testing.T) {
	s := newModule(t, "ci")
	var entries []byte
	for _, test := range []string{"TestTwoFlakes", "TestSubtests", "TestAlwaysInOtherWords"} {
		entries = fmt.Appendf(entries, "[[failure]]\npackage = 'example.com/ci/flakes'\ntest = '%s'\n", test)
	}
	writeFile(t, filepath.Join(s.dir, "known.toml"), entries)
	r := s.runJSON("", "-count=4 -known=known.toml -run='TwoFlakes|Subtests|OtherWords|Seat' ./flakes", 1)
	r.expect("TestTwoFlakes", fateKnown, `the first`, `the second`)
	r.expect("TestSubtests/paid", fateKnown)
	r.expect("TestAlwaysInOtherWords", fateRed)
	r.expect("TestLastSeat", fateRed)
}

func TestFloorForWhatIsSimulated(t *testing.T) {
	s := newModule(t, "ci")
	const strict, args = "DIST_STRICT=all", "-known=known.toml ./floor"
	s.runJSON("", "./floor", 0)
	r := s.runJSON(strict, "./floor", 1)
	r.expect("TestProgram", fateRealRed, `DIST_STRICT=all does not allow: .*program`)
	r.expect("TestParts/program", fateRealRed)
	r.expect("TestParts/pure", fatePass)
	r.expect("TestSkips", fateSkip)
	r.expect("Example", fateReal)
	s.runJSON(strict, "-accept "+args, 0)
	s.runJSON(strict, args, 0).expect("TestProgram", fateReal)
	r = s.runJSON(strict+" SWAP=1", args, 1)
	r.expect("TestParts/pure", fateRealRed)
	r.expect("TestProgram", "pass, absent")
}

func TestSecretsThatTestsLoad(t *testing.T) {
	s, key := newModule(t, "ci"), "made-up-"+strings.Map(func(r rune) rune { return 'a' + r%26 }, rand.Text())
	writeFile(t, filepath.Join(s.dir, "payment-service/key"), []byte(key))
	// The cache of go test does not notice what TestMain reads, and would show the key of an earlier run of this test.
	command := "UNIQUE=" + rand.Text() + ` SONAR_PROJECT_KEY=payment-service "$DISTKIT" simulate -v `
	s.run(command+"-run=Compares ./payment-service", 1, `got token=\*\*\*, want token=\*\*\*2`, `FAIL\texample.com/ci/payment-service`, ` \./payment-service\n`)
	for range 2 { // the second run must not take a result from the cache, which would not know the key
		s.run(command+"-run=Logs ./payment-service", 0, `it sends \*\*\*`, `!`+key)
	}
	s.run(command+"-known=known.toml -accept -run=Charges ./payment-service", 0, `refuses \*\*\*`, `!`+key)

	writeFile(t, filepath.Join(s.dir, ".env"), []byte("export PAYMENTS_SECRET_KEY='"+key+"'\n"))
	s.run(s.otherGo()+command+"-known=other.toml -accept -run='Logs|Charges' ./payment-service", 0, `it sends \*\*\*`, `!`+key)
	s.run(`grep `+key+` known.toml other.toml`, 1)
}
