//go:build linux && (amd64 || arm64)

package simulation

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	verdictLine   = regexp.MustCompile(`--- \w+: \S+`)
	replayCommand = regexp.MustCompile(`replay: (DIST_SEED=\d+(?: DIST_\S+)*) go test -v -run '(.*)' `)
)

func TestOrdinaryTestHasTheSameNamesInBothModes(t *testing.T) {
	p := newProject(t, searches)
	verdicts := func(out string) []string { return slices.Sorted(slices.Values(verdictLine.FindAllString(out, -1))) }
	for _, pattern := range []string{"TestSubtests", "TestSubtests/two|TestMissing/same"} {
		simulated := verdicts(p.run(pattern, "DIST_SIMULATE=twice", 0, `simulated: true`, `5 trials`, `=== ATTR  TestSubtests owner the storage team`, `=== PAUSE TestSubtests\n`))
		if want := verdicts(p.run(pattern, "DIST_SIMULATE=off", 0, `simulated: false`, `!not covered`)); !slices.Equal(simulated, want) {
			t.Errorf("-run=%s: simulated %q, real %q", pattern, simulated, want)
		}
	}
	p.run("TestSubtests/last|TestSubtests/two", "WAY=fail", 1, `--- FAIL: TestSubtests/last`, `--- PASS: TestSubtests/two_words`, `only the first seed passes`,
		`!/simulation/artifacts`, `after 2 seeds`, `-run '\^TestSubtests\$/last\|\^TestSubtests\$/two'`)
}

func TestOrdinaryTestsThatPass(t *testing.T) {
	p := newProject(t, searches)
	p.run("TestNemesis", "DIST_SIMULATE=twice DIST_STRICT=1", 0, `nemesis: DIST_SEED=\d+\n`, `5 trials`, `!no fault was injected`)
	p.run("TestAnHour", "DIST_SEED=7", 0, `1 trial in`, `DIST_SEED=7: 1h0m\S+ of virtual time`)
	p.run("TestAnHour", "DIST_SIMULATE=off DIST_STRICT=1", 0, `--- SKIP`, `!not covered`)
	p.run("TestWay", "WAY=skip", 0, `--- SKIP`, `not today`)
	p.run("TestWay", "WAY=skip-later", 0, `5 trials \(4 skipped\)`, `--- PASS`)
	p.run("TestSubtests/mistyped", "", 0, `--- SKIP`, `\ntesting: warning: no tests to run\n`)
	p.run("TestSubtests/mistyped|TestAnHour", "", 0, `!\ntesting: warning`)
	p.run("TestWay", "WAY=search", 0, `--- PASS: TestWay/search`, `5 trials`)
	p.run("TestBesideBubble", "DIST_SIMULATE=twice DIST_STRICT=1", 0, `5 trials`)
	p.run("TestWay", "WAY=gap DIST_ACCEPT_GAPS=idle", 0, `accepted gap: TestWay: .*\[idle\]`, `--- PASS`)
}

func TestCountTriesNewSeeds(t *testing.T) {
	p := newProject(t, searches)
	seedsOf := func(env, count string) (seeds []string, out []byte) {
		cmd := p.command("TestAnHour", env)
		cmd.Args = append(cmd.Args, "-test.count="+count)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return regexp.MustCompile(`DIST_SEED=\d+:`).FindAllString(string(out), -1), out
	}
	once, _ := seedsOf("", "1")
	twice, out := seedsOf("", "2")
	if distinct := slices.Compact(slices.Sorted(slices.Values(twice))); len(distinct) != 10 || !slices.Equal(twice[:5], once) {
		t.Errorf("want the seeds %q, and five others:\n%s", once, out)
	}
	_, out = seedsOf("DIST_SEED=7", "2")
	wantText(t, out, `-count repeats the same simulated run, because DIST_SEED is set`)
}

func TestUnusedVariationsAreNotSuspected(t *testing.T) {
	newProject(t, searches).run("TestWay", "WAY=yield DIST_SEED=1 DIST_EXPLORE=5m DIST_EXPLORE_PARALLEL=1 DIST_EXPLORE_SHRINK=0", 1,
		`it may need a goroutine that yields`, `!EINTR`, `!a short read`)
}

func TestOrdinaryTestsThatFail(t *testing.T) {
	t.Parallel()
	for way, want := range map[string][]string{
		"yield":    {`it needs a goroutine that yields`, `yielded at vary_test.go:\d+`, `debug:  DIST_DEBUG=all .*DIST_SEED=\d+ .*DIST_SEED_SHRUNK=`, `report: `, `!/simulation/artifacts`},
		"date":     {`it passes on real Go, so the two modes differ`, `the simulated date is`},
		"gap":      {`not checked: .*with any of 25 seeds.*\[idle\]`, `!real processes`},
		"panic":    {`panic: in the test`, `it fails on real Go too`},
		"exit":     {`unexpected call to os.Exit\(0\) during test`},
		"hang":     {`the test hangs.* within \dh.*\s+it is at ordinary_test.go:\d+`, `simulation.tick sleeps at`, `report: `},
		"sweep":    {`cannot be simulated`, `a sweep needs real processes`},
		"synctest": {`DIST-USE-SYNCTEST`, `simulated, with fingerprint`, `it fails on real Go too`},
	} {
		t.Run(way, func(t *testing.T) {
			p := newProject(t, searches)
			env := "DIST_STRICT=1 DIST_EXPLORE_SHRINK=5m WAY=" + way
			if way == "yield" { // five seeds miss that race one time in four
				env = search + env
			}
			p.run("TestWay", env, 1, append(want, `--- FAIL: TestWay`)...)
			if p.plans() != nil {
				t.Error("a plan was saved")
			}
		})
	}
}

func TestBootstrapThatTakesATestForASearch(t *testing.T) {
	p := newProject(t, searches)
	cmd := p.command("TestFormerSearch", "DIST_STRICT=1")
	cmd.Dir = searches.Dir() // which has the directive
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Error(err)
	}
	wantText(t, out, `TestFormerSearch is not simulated, and runs on real processes: .*run go generate`)
}

func TestTimeoutShowsTheLineOfOrdinaryTest(t *testing.T) {
	p := newProject(t, searches)
	p.run("TestWay", "WAY=skip", 0) // which builds
	cmd := p.command("TestWay", "WAY=week")
	cmd.Args = append(cmd.Args, "-test.timeout=20s")
	out, err := cmd.CombinedOutput()
	if err == nil {
		t.Error("the test has passed")
	}
	wantText(t, out, `may be hung: -timeout cut it off`, `it is at ordinary_test.go:\d+`, `!the test fails`)
}

func TestRareFailureOfOrdinaryTestRepeats(t *testing.T) {
	p := newProject(t, searches)
	found := p.run("TestWay", p.passingSeed("TestWay", "WAY=rare")+" WAY=rare DIST_EXPLORE=10m", 1, `one seed in fifty`, `it needs certain random numbers at ordinary_test.go`, replayCommand.String(), fingerprint.String())
	command := replayCommand.FindStringSubmatch(found)
	for range 3 {
		p.run(command[2], "WAY=rare "+command[1], 1, `after 1 seed`, fingerprint.FindString(found))
	}
}

// passingSeed returns a setting of DIST_SEED with which a test passes. It is for tests that rarely fail.
func (p project) passingSeed(pattern, env string) string {
	p.t.Helper()
	var out []byte
	for n := range 10 {
		seed := fmt.Sprint("DIST_SEED=", n+1)
		var err error
		if out, err = p.command(pattern, env+" DIST_EXPLORE_SHRINK=0 "+seed).CombinedOutput(); err == nil {
			return seed
		}
	}
	p.t.Fatalf("%s %s fails with each of ten seeds:\n%s", env, pattern, out)
	return ""
}

func TestAllWithCoverage(t *testing.T) {
	p := newProject(t, searches)
	dir := filepath.Join(searches.Dir(), "../wordless")
	profile := filepath.Join(p.dir, "cover.out")
	cmd := exec.Command("go", "test", "-vet=off", "-v", "-coverpkg=./...", "-coverprofile="+profile)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "DIST_SIMULATE=all", "DIST_STRICT=1", "DIST_SEED=", "DIST_EXPLORE=", "DIST_REPORT="+p.dir, "DIST_COVERDIR="+p.dir)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	wantText(t, out, `5 trials`, `TestCommand is not simulated.*is a command`, `TestExec is not simulated.*execve`, `!TestKilled is not`,
		`TestLateExec is not simulated.*execve`, `the program has run`, `--- PASS: TestLateExec`)

	reports, _ := filepath.Glob(filepath.Join(p.dir, "report-*.json"))
	if len(reports) != 1 {
		t.Fatalf("reports for distkit test: %q, want one", reports)
	}
	summary, _ := os.ReadFile(reports[0])
	wantText(t, summary, `"test":"TestKilled","outcome":"leased"[^}]*"simulated":true`, `TestExec is not simulated`)

	ofPrograms := filepath.Join(p.dir, "programs.out") // as distkit test makes it
	if out, err := exec.Command("go", "tool", "covdata", "textfmt", "-i="+p.dir, "-o="+ofPrograms).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for name, profile := range map[string]string{"wordless.go": profile, "server/main.go": ofPrograms} {
		blocks, _ := os.ReadFile(profile)
		source, _ := os.ReadFile(filepath.Join(dir, name))
		for i, line := range strings.Split(string(source), "\n") {
			if got := isCovered(string(blocks), name, i+1); strings.HasSuffix(line, "covered") && got != strings.HasSuffix(line, "// covered") {
				t.Errorf("%s:%d: covered: %t\n%s", name, i+1, got, blocks)
			}
		}
	}
}

// isCovered reports whether a profile has a block that has run, with a line of a file.
func isCovered(profile, file string, line int) bool {
	for text := range strings.Lines(profile) {
		var from, to, count, ignored int
		_, block, _ := strings.Cut(text, "/"+file+":")
		fmt.Sscanf(block, "%d.%d,%d.%d %d %d", &from, &ignored, &to, &ignored, &ignored, &count)
		if from <= line && line <= to && count > 0 {
			return true
		}
	}
	return false
}
