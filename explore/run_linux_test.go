package explore_test

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/workload"
)

// envSubject tells TestSubject how to behave. It runs only as a child of the other tests here.
const envSubject = "EXPLORE_TEST_SUBJECT"

// Variables that leave TestSubject nothing to draw, for tests that have too few trials to rely on chance.
const (
	onlyKills = "EXPLORE_TEST_ONLY_KILLS=1"
	alternate = "EXPLORE_TEST_ALTERNATE=1" // the trials are small and large in turn
)

func isSet(variable string) bool { return slices.Contains(os.Environ(), variable) }

var remembered atomic.Bool

// remember is a store whose data a kill erases.
func remember(context.Context, struct{}) (bool, error) { return remembered.Swap(true), nil }

//dist:nodes=1
func TestSubject(t *testing.T) {
	mode := os.Getenv(envSubject)
	if mode == "" {
		t.Skip("other tests run this one")
	}
	kinds := []string{"kill", "pause"}
	if isSet(onlyKills) {
		kinds = []string{"kill"}
	}
	var trials atomic.Int64
	explore.Run(t, func(t *explore.T) {
		size := explore.Choose(t, "small", "large")
		if isSet(alternate) {
			size = []string{"small", "large"}[trials.Add(1)%2]
		}
		switch mode {
		case "forgets", "fixed", "broken edit":
			c := dist.Require(t)
			dist.Call(t.Context(), c.Node(0), remember, struct{}{})
			t.Faults(c, explore.Only(kinds...), explore.Started(func(context.Context, *dist.Node) error { return nil }))
			if kept, err := dist.Call(t.Context(), c.Node(0), remember, struct{}{}); err != nil || !kept && mode == "forgets" || mode == "broken edit" {
				t.Errorf("the write is lost: %v", err)
			}
		case "checks too early":
			c := dist.Require(t)
			workload.Register(t, c, explore.MemoryRegister(), workload.Clients(1)).Check()
			t.Faults(c, explore.Only("kill"), explore.Started(func(context.Context, *dist.Node) error { return nil }))
		case "never serves":
			c := dist.Require(t)
			workload.Register(t, c, func(*dist.Node) (workload.RegisterClient, error) { return nil, errors.New("wrong port") },
				workload.Timeout(300*time.Millisecond), workload.Liveness(time.Millisecond))
			t.Faults(c, explore.Only("kill"), explore.Started(func(context.Context, *dist.Node) error { return nil }))
		case "large panics":
			if size == "large" {
				go panic("in a client library")
				<-t.Context().Done()
			}
		case "large fails", "large fails twice":
			if size == "large" {
				t.Error("too large")
			}
			if size == "large" && mode == "large fails twice" {
				t.Error("another bug")
			}
		case "hangs in replays": // so that shrinking lasts until ^C
			if t.Name() != "TestSubject/trial-1" {
				<-t.Context().Done()
			}
			t.Error("first")
		case "hangs":
			<-t.Context().Done()
		case "new choices":
			cache, sync := explore.Choose(t, true, false), explore.Choose(t, "never", "sometimes", "always")
			if os.Getenv("BUGGY") == fmt.Sprint(cache, " ", sync) {
				t.Errorf("lost with %s", sync)
			}
		case "skips plans":
			if t.Name() != "TestSubject/trial-4" { // which follows the tries of planOfLarge
				t.Skip("not this one")
			}
		case "many new choices":
			explore.Choose(t, 1, 2, 3, 4, 5, 6)
			explore.Choose(t, 7, 8, 9, 10, 11, 12)
		case "lacks a fault":
			t.Faults(dist.Require(t), explore.Only("kill", "cut"), explore.Started(func(context.Context, *dist.Node) error { return nil }))
		case "another bug":
			t.Fatal("unrelated")
		case "skips":
			t.Skip("not today")
		}
	})
}

// A subject runs TestSubject as go test would, in a package directory of its own.
type subject struct {
	*testing.T
	dir string
}

func newSubject(t *testing.T) subject {
	t.Parallel()
	return subject{t, t.TempDir()}
}

// command takes flags and environment variables.
func (s subject) command(mode string, args ...string) *exec.Cmd {
	cmd := exec.Command(must(os.Executable()), "-test.run=^TestSubject$", "-test.timeout=5m")
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), envSubject+"="+mode, "DIST_CONFIG=/dev/null", "DIST_ARTIFACTS_DIR="+filepath.Join(s.dir, "artifacts"),
		"DIST_EXPLORE=", "DIST_SEED=", "DIST_EXPLORE_SHRINK=", "DIST_EXPLORE_PARALLEL=6", "GORACE=atexit_sleep_ms=0",
		"DIST_ACCEPT_GAPS=faultless") // most modes need no cluster
	for _, arg := range args {
		if strings.HasPrefix(arg, "-") {
			cmd.Args = append(cmd.Args, arg)
		} else {
			cmd.Env = append(cmd.Env, arg)
		}
	}
	return cmd
}

// The exit statuses of a test binary.
const (
	exitPass  = 0
	exitFail  = 1
	exitPanic = 2
)

// run checks the exit status, and that the output matches a pattern. It returns the submatches.
func (s subject) run(mode string, status int, pattern string, args ...string) []string {
	s.Helper()
	cmd := s.command(mode, args...)
	out, err := cmd.CombinedOutput()
	if got := cmd.ProcessState.ExitCode(); got != status {
		s.Fatalf("the exit status is %d (%v), want %d:\n%s", got, err, status, out)
	}
	return s.match(string(out), pattern)
}

func (s subject) match(out, pattern string) []string {
	s.Helper()
	m := regexp.MustCompile("(?s)" + pattern).FindStringSubmatch(out)
	if m == nil {
		s.Fatalf("the output does not match %s:\n%s", pattern, out)
	}
	return m
}

func (s subject) plans() []string {
	return must(filepath.Glob(filepath.Join(s.dir, "testdata/dist/TestSubject/*")))
}

func (s subject) save(name, plan string) {
	dir := filepath.Join(s.dir, "testdata/dist/TestSubject")
	os.MkdirAll(dir, 0o777)
	write(filepath.Join(dir, name), []byte(plan))
}

func TestRunFindsShrinksAndReplays(t *testing.T) {
	s := newSubject(t)
	m := s.run("forgets", exitFail, `--- FAIL: TestSubject/search.*the write is lost.*chosen: .*\d\. [^\n]*kill`+
		`.*plan: +(\S+).*replay: go test .*-run '(\S+)'.*report: go tool distkit report '?([^'\n]+)'?\n`,
		"DIST_EXPLORE=4m", "DIST_SEED=1", "DIST_EXPLORE_SHRINK=2m")
	if lines := strings.Count(m[0], "\n"); lines > 13 {
		t.Errorf("the failure takes %d lines:\n%s", lines, m[0])
	}
	if plans := s.plans(); len(plans) != 1 || plans[0] != filepath.Join(s.dir, m[1]) {
		t.Errorf("saved %q, want only %s", plans, m[1])
	}
	if _, err := os.Stat(filepath.Join(m[3], "events.jsonl")); err != nil {
		t.Errorf("no artifacts: %v", err)
	}
	s.run("forgets", exitFail, `the saved plan fails.*the write is lost.*\nFAIL\n`)
	s.run("fixed", exitPass, `replayed testdata.*hits: kill.*\nPASS\n`, "-test.v", "-test.run="+m[2])
}

func TestPlainRunFailsWithoutShrinking(t *testing.T) {
	testenv.NeedExtended(t)
	s := newSubject(t)
	m := s.run("forgets", exitFail, `--- FAIL.*the write is lost.*DIST_EXPLORE_SHRINK=5m may reduce.*plan: +(\S+).*report: go tool distkit report '?([^'\n]+)'?\n`, onlyKills)
	s.match(string(must(os.ReadFile(filepath.Join(m[2], "replay.txt")))), `^go test [^\n]*\n`+m[1]+`\n$`)
	s.match(string(must(os.ReadFile(filepath.Join(m[2], "output.txt")))), `the write is lost.*repeats \d+ of \d+ times.*shrink: DIST_EXPLORE_SHRINK=5m go test.*hits: kill`)
	s.match(string(must(os.ReadFile(filepath.Join(m[2], "plan.json")))), `"nodes": \["node-1"\],.*"kind":"kill"`)
	s.run("forgets", exitFail, `saved `+m[1]+`; shrinking .*the saved plan fails`, "DIST_EXPLORE_SHRINK=1ms")

	saved := must(os.ReadFile(s.plans()[0]))
	s.run("another bug", exitFail, `^--- FAIL.*the saved plan fails.*unrelated`, "DIST_EXPLORE_SHRINK=1m")
	if plans := s.plans(); len(plans) != 1 || string(must(os.ReadFile(plans[0]))) != string(saved) {
		t.Errorf("another failure has replaced the plan: %q", plans)
	}
}

func TestRunBlamesTheSetup(t *testing.T) {
	s := newSubject(t)
	s.run("never serves", exitFail, `check the test's setup.*before any fault.*wrong port.*\nFAIL\n`)
	if plans := s.plans(); plans != nil {
		t.Errorf("saved %q", plans)
	}
}

func TestRunKeepsSeedOfFatalTrial(t *testing.T) {
	s := newSubject(t)
	seed := s.run("large panics", exitPanic, `panic: in a client library.*binary died[^\n]*\n +(DIST_SEED=\d+) go test`, "DIST_EXPLORE=4m", "DIST_EXPLORE_PARALLEL=1")[1]
	s.run("large panics", exitPanic, `panic: in a client library`, seed)
}

// unfiltered returns the arguments of a run without -run, the only kind that orphaned plans can fail. The count keeps
// the child from running all of these tests again.
func unfiltered(args ...string) []string {
	return append([]string{"-test.run=", "-test.count=0"}, args...)
}

func TestRunReportsOrphans(t *testing.T) {
	s := newSubject(t)
	os.MkdirAll(filepath.Join(s.dir, "testdata/dist/TestOld"), 0o777)
	write(filepath.Join(s.dir, "testdata/dist/TestOld/a.json"), []byte(planOfLarge))
	write(filepath.Join(s.dir, "a_test.go"), []byte("func TestSubject("))
	const orphan = `no test replays the plans in testdata/dist/TestOld`
	s.run("passes", exitFail, orphan, unfiltered()...)
	s.run("passes", exitPass, orphan)
	write(filepath.Join(s.dir, "b_test.go"), []byte("func TestOld("))
	s.run("passes", exitPass, `^[^\n]*no tests to run\nPASS\n`, unfiltered("DIST_STRICT=all")...) // the plans are skipped with their test
	os.Remove(filepath.Join(s.dir, "b_test.go"))
	s.run("passes", exitPass, orphan, unfiltered("-test.skip=TestOther")...)
}

func TestRunShowsItsOneTrial(t *testing.T) {
	testenv.NeedExtended(t)
	s := newSubject(t)
	m := s.run("fixed", exitPass, `1 trial, .*\n +1\. .*: kill .*report: go tool distkit report '?([^'\n]+)'?\n.*PASS\n`, "-test.v", "DIST_ARTIFACTS_KEEP=always", onlyKills)
	if _, err := os.Stat(filepath.Join(m[1], "events.jsonl")); err != nil {
		t.Errorf("no artifacts: %v", err)
	}
}

func TestRunRefusesFaultsWithoutClients(t *testing.T) {
	testenv.NeedExtended(t)
	s := newSubject(t)
	s.save("kill.json", strings.Replace(planOfLarge, `[]`, `[{"kind": "kill", "nodes": ["node-1"]}]`, 1))
	s.run("checks too early", exitFail, `no operation ran during the faults.*\nFAIL\n`, "-test.run=^TestSubject$/kill")
}

func TestRunRefusesPlanForOtherNodes(t *testing.T) {
	testenv.NeedExtended(t)
	s := newSubject(t)
	s.save("three.json", strings.Replace(planOfLarge, `"steps": []`, `"nodes": ["node-1", "node-2"], "steps": [{"kind": "kill", "nodes": ["all"]}]`, 1))
	s.run("fixed", exitFail, `does not fit the test.*generated for the nodes.*\nFAIL\n`)
}

func TestRunRefusesPlanThatHitsNothing(t *testing.T) {
	testenv.NeedExtended(t)
	s := newSubject(t)
	s.save("renamed.json", strings.Replace(planOfLarge, `[]`, `[{"kind": "flip-bits", "nodes": ["node-1"], "args": {"bits": 1, "files": "gone"}}]`, 1))
	s.run("fixed", exitFail, `TestSubject/renamed.*never hit: flip-bits.*no step of the plan hit anything.*\nFAIL\n`)
}

const planOfLarge = `{"version": 1, "seed": 1, "tries": 3,
"choices": [
{"index": 1, "value": "large"}
], "steps": []}`

func TestRunReplays(t *testing.T) {
	s := newSubject(t)
	s.save("large.json", planOfLarge)
	s.save("small.json", strings.Replace(planOfLarge, "large", "small", 1))
	s.save("README.md", "notes")
	s.run("passes", exitPass, `large.json: 3 trials.*small.json: 3 trials.*search.*1 trial, .*DIST_SEED=1\n.*no failure found[^\n]*2 saved plans passed too.*\nPASS\n`, "-test.v")
	s.run("large fails", exitFail, `FAIL: TestSubject/large.*too large.*PASS: TestSubject/small [^\n]*\nFAIL\n|too large.*FAIL: TestSubject/large.*PASS: TestSubject/small [^\n]*\nFAIL\n`, "-test.v")
	s.run("large fails", exitFail, `not searching, because a saved plan fails`, "DIST_EXPLORE=1h")
	s.run("large fails", exitPass, `^PASS\n`, "-test.run=^TestSubject$/small")
	s.run("passes", exitFail, `nothing was tested.*large, small, search.*FAIL\n`, "-test.run=^TestSubject$/gone")
	s.run("skips", exitPass, `not today.*--- SKIP: TestSubject `, "-test.v")
	s.run("hangs", exitFail, `-timeout left time for only 0 of 3 tries.*\nFAIL\n`, "-test.timeout=2s")

	s.save("large.json", strings.Replace(planOfLarge, "large", "huge", 1))
	s.run("passes", exitFail, `FAIL: TestSubject/large .*PASS: TestSubject/search`, "-test.v")
	s.save("small.json", planOfLarge[:50])
	s.save("steps.json", strings.Replace(planOfLarge, `[]`, "[\n"+`{"kind": "kill", "nodes": ["all"]}]`, 1))
	s.run("passes", exitFail, `TestSubject/large.json:3: the plan does not fit the test: [^\n]*"huge".*Edit the plan`+
		`.*TestSubject/small.json:2: the file is truncated.*TestSubject/steps.json:5: the plan does not fit.*\nFAIL\n`)
}

var _ = flag.Int("n", 0, "a flag of the package's own, whose name the go command has too")

func TestCommandsCarryTheTestsFlags(t *testing.T) {
	s := newSubject(t)
	s.run("another bug", exitFail, `replay: go test -v [^\n]*-short -run \S+ \S+ -args -n=3\n`, "-test.short", "-n=3")
}

func TestRunPassesBriefly(t *testing.T) {
	s := newSubject(t)
	s.run("passes", exitPass, `^explore: TestSubject: searching for 1ms[^\n]*\nexplore: TestSubject: no failure found: \d+ trials?[^\n]*\n`+
		` +to test more: DIST_EXPLORE=1m go test [^\n]*\nPASS\n`, "DIST_EXPLORE=1ms")
}

func TestVariablesWithoutEffect(t *testing.T) {
	s := newSubject(t)
	const needsOnlyACluster = "-test.run=^TestTrialsAreApart$"
	variables := []string{"DIST_EXPLORE=1ms", "DIST_EXPLORE_FAILURES=2", "DIST_EXPLORE_SHRINK=1s", "DIST_SIMULATE=on", "DIST_CRASH=all", "DIST_EXCHANGE=all"}
	out := s.run("", exitPass, `.*`, append(variables, needsOnlyACluster)...)[0]
	for _, variable := range variables {
		s.match(out, "dist: "+variable+" has affected no test of this package: it is for ")
	}
	if out := s.run("passes", exitPass, `.*`, "DIST_EXPLORE=1ms", "DIST_EXPLORE_FAILURES=2", "DIST_SEED=3")[0]; strings.Contains(out, "affected no test") {
		t.Errorf("a search has used them:\n%s", out)
	}
}

func TestRunSettings(t *testing.T) {
	s := newSubject(t)
	s.run("passes", exitFail, `DIST_EXPLORE=5 is not.*DIST_SEED=x.*PARALLEL=0 is not.*SHRINK=-1s is not.*FAIL\n`,
		"DIST_EXPLORE=5", "DIST_EXPLORE_SHRINK=-1s", "DIST_EXPLORE_PARALLEL=0", "DIST_SEED=x")
	s.run("hangs", exitFail, `-timeout leaves only.*no trial reached a verdict.*\nFAIL\n`, "DIST_EXPLORE=1h", "-test.timeout=2s")

	seed := s.run("large fails", exitFail, `too large.*replay: (DIST_SEED=\d+) go test`, "DIST_EXPLORE=4m", "DIST_EXPLORE_SHRINK=0")[1]
	s.run("large fails", exitFail, `found a failure in 1 trial`, seed, "DIST_EXPLORE_SHRINK=0")
	if plans := s.plans(); plans != nil {
		t.Errorf("saved %q", plans)
	}
}

// go test caches a result by the log of its inputs, and only if there is one.
func TestRunAndTestCache(t *testing.T) {
	s := newSubject(t)
	log := filepath.Join(s.dir, "inputs")
	s.save("large.json", planOfLarge)
	s.run("passes", exitPass, `^PASS\n`, "-test.testlogfile="+log)
	s.match(string(must(os.ReadFile(log))), `getenv DIST_EXPLORE\n.*open [^\n]*testdata/dist/TestSubject\n.*open [^\n]*large.json\n`)
	s.run("passes", exitPass, `searching for 1ms.*\d trials?, .*PASS\n`, "-test.testlogfile="+log, "DIST_EXPLORE=1ms")
	if _, err := os.Stat(log); err == nil {
		t.Error("a search leaves the log of its inputs")
	}
}

// interrupt sends ^C when a line of the output has the text, checks the exit status, and returns the output.
func (s subject) interrupt(mode string, status int, after string, args ...string) string {
	s.Helper()
	return s.interruptIf(mode, status, func(line string) bool { return strings.Contains(line, after) }, args...)
}

var progress = regexp.MustCompile(`: elapsed: [^,]*, (\d+) trial`)

// find searches for a failure, and returns the output. Its budget is a number of trials, which a busy machine does not reduce.
func (s subject) find(mode string, budget int, args ...string) string {
	s.Helper()
	isSpent := func(line string) bool {
		m := progress.FindStringSubmatch(line)
		return m != nil && must(strconv.Atoi(m[1])) >= budget
	}
	return s.interruptIf(mode, exitFail, isSpent, append(args, "-test.v", "-test.timeout=0", "DIST_EXPLORE=24h", "DIST_SEED=1", "DIST_EXPLORE_SHRINK=0")...)
}

func (s subject) interruptIf(mode string, status int, isDue func(line string) bool, args ...string) string {
	s.Helper()
	cmd := s.command(mode, args...)
	pipe := must(cmd.StdoutPipe())
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		s.Fatal(err)
	}
	var out strings.Builder
	for lines, sent := bufio.NewScanner(pipe), false; lines.Scan(); {
		if out.WriteString(lines.Text() + "\n"); !sent && isDue(lines.Text()) {
			sent = true
			cmd.Process.Signal(os.Interrupt)
		}
	}
	err := cmd.Wait()
	if got := cmd.ProcessState.ExitCode(); got != status {
		s.Fatalf("the exit status is %d (%v), want %d:\n%s", got, err, status, &out)
	}
	return out.String()
}

func TestRunInterrupted(t *testing.T) {
	s := newSubject(t)
	s.match(s.interrupt("hangs", exitFail, "searching for", "DIST_EXPLORE=1h", "-test.count=2", "-test.v"), `0 trials.*stopped by Ctrl-C.*explore: interrupted.*SKIP`)
	m := s.match(s.interrupt("hangs in replays", exitFail, "shrinking", "DIST_EXPLORE=1h"), `--- FAIL.*first.*plan: +(\S+).*\nFAIL\n`)
	s.match(string(must(os.ReadFile(filepath.Join(s.dir, m[1])))), `"failure": "[^\n]*first"`)
}

func TestRunMisuse(t *testing.T) {
	twice := &fatal{TB: t}
	t.Setenv("DIST_EXPLORE", "")
	t.Setenv("DIST_ACCEPT_GAPS", "faultless")
	explore.Run(t, func(*explore.T) {})
	func() {
		defer func() { recover() }()
		explore.Run(twice, func(*explore.T) {})
	}()
	if !strings.Contains(twice.text, "called twice") {
		t.Errorf("a second Run says %q", twice.text)
	}
}

type fatal struct {
	testing.TB
	text string
}

func (f *fatal) Fatalf(format string, args ...any) {
	f.text = args[0].(error).Error()
	panic(f)
}

func TestRunGoesPastKnownFailures(t *testing.T) {
	testenv.NeedExtended(t)
	s := newSubject(t)
	path := filepath.Join(s.dir, s.run("large fails", exitFail, `too large.*plan: +(\S+)`, "DIST_EXPLORE=4m", "DIST_EXPLORE_SHRINK=1ms")[1])
	found := string(must(os.ReadFile(path)))
	marked := strings.Replace(found, "{", `{"known": "issue 7",`, 1)
	for _, plan := range []string{regexp.MustCompile(`"signature".*`).ReplaceAllString(marked, ""), marked} {
		write(path, []byte(plan))
		// A busy machine runs only the six trials that start at once, and they have to include both sizes.
		s.run("large fails", exitPass, `is a known failure: issue 7.*\(\d+ known\).*excused: \d+ trials? hit a known failure.*--- PASS: TestSubject/search`,
			"-test.v", "DIST_EXPLORE=300ms", alternate)
	}
	s.run("large fails twice", exitFail, `found a failure.*another bug.*\nFAIL\n`, "-test.run=^TestSubject$/search", "DIST_EXPLORE=4m", "DIST_EXPLORE_SHRINK=0")
	s.run("passes", exitPass, `no longer fails \(\d+ tries passed.*remove "known".*\nPASS\n`)
	s.run("large fails twice", exitFail, `with a failure that is not marked as known.*another bug.*plan: .*\nFAIL\n`)
	s.run("large fails twice", exitFail, `no plan was saved, because \S+ has the same failure`)
	if plans := s.plans(); len(plans) != 2 || string(must(os.ReadFile(path))) != marked {
		t.Errorf("want the marked plan as it was, and one more: %q", plans)
	}
	s.save("second cause.json", found)
	s.run("large fails", exitFail, `the saved plan fails.*too large.*mark this plan too.*\nFAIL\n`, "-test.run=^TestSubject$/second")
}

func TestRunRenewsReleasedSignatures(t *testing.T) {
	s := newSubject(t)
	mark := func(signature string) {
		s.save("large.json", strings.Replace(planOfLarge, `"version": 1`, `"version": 2, "known": "why", `+signature, 1))
	}
	s.save("large.json", planOfLarge)
	at := s.run("large fails", exitFail, `(\S+): too large`)[1]
	mark(fmt.Sprintf(`"signature": "%s; %[1]s; too large"`, at))
	mark(s.run("large fails", exitPass, `to renew it, replace it with ([^\n]*),\n.*\nPASS\n`, "-test.v")[1])
	s.run("large fails", exitPass, `RUN +TestSubject/large\n[^\n]*is a known failure.*\nPASS\n`, "-test.v")
	mark(fmt.Sprintf(`"signature": %q`, at))
	s.run("large fails", exitFail, `large.json did not have its known failure.*from that plan to this one.*\nFAIL\n`)
}

func TestRunSavesBrokenEditWithoutSteps(t *testing.T) {
	testenv.NeedExtended(t)
	s := newSubject(t)
	name := s.run("broken edit", exitFail, `up to 3 times.*0 steps, shrunk from \d+.*--- FAIL: TestSubject/search.*--- FAIL: TestSubject/(\w+)`, "-test.v")[1]
	s.run("broken edit", exitFail, `the saved plan fails.*0 steps`, "-test.run=^TestSubject$/"+name) // as gotestsum --rerun-fails would
}

func TestRunSavesOnePlanForEachFailure(t *testing.T) {
	s := newSubject(t)
	s.run("another bug", exitFail, `plan: `, "-test.run=^TestSubject$/search")
	s.run("another bug", exitFail, `no plan was saved`, "-test.run=^TestSubject$/search", "DIST_SEED=2")
	if plans := s.plans(); len(plans) != 1 {
		t.Errorf("saved %q", plans)
	}
}

func TestRunTriesNewChoices(t *testing.T) {
	s := newSubject(t)
	s.save("large.json", planOfLarge)
	s.run("new choices", exitPass, `large.json: 6 trials.*adapted: the plan has no choice for cache, sync :=.*\nPASS\n`, "-test.v")
	for _, buggy := range []string{"true always", "false always", "true never", "false never"} {
		s.run("new choices", exitFail, `the saved plan fails.*adapted: `, "BUGGY="+buggy)
	}
}

func TestRunKeepsMarkOfLiveBug(t *testing.T) {
	s := newSubject(t)
	rare := strings.NewReplacer("large", "small", `"seed"`, `"signature": "a check failed: too large, in the test", "repeats": "0 of 9", "seed"`).Replace(planOfLarge)
	s.save("rare.json", rare)
	s.run("large fails", exitFail, `no plan was saved.*replay: DIST_SEED`, "DIST_EXPLORE=4m")
	s.save("rare.json", strings.Replace(rare, "{", `{"known": "why",`, 1))
	s.run("passes", exitPass, `may have missed its failure`)
	s.save("large.json", planOfLarge)
	s.run("large fails", exitFail, `keep its "known" field`)
}
