//go:build linux && (amd64 || arm64)

package suites

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/tools/txtar"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/sim/suite"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"
	"github.com/distkit/dist/internal/text/transcript"
)

func TestMain(m *testing.M) { os.Exit(e2e.Main(m)) }

var distkit = e2e.Command("cmd/distkit")

// A shop is a read-only copy of the module in testdata. The test fails if anything changes it.
type shop struct {
	t         *testing.T
	dir, temp string
}

func newShop(t *testing.T, more ...txtar.File) shop {
	testenv.NeedExtended(t)
	t.Parallel()
	archive, err := txtar.ParseFile("testdata/shop.txtar")
	if err != nil {
		t.Fatal(err)
	}
	s := shop{t, testenv.StableDir(t, "a shop"), t.TempDir()}
	for _, f := range append(archive.Files, more...) {
		name := filepath.Join(s.dir, f.Name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o777), os.WriteFile(name, f.Data, 0o444)); err != nil {
			t.Fatal(err)
		}
	}
	before := s.files()
	t.Cleanup(func() {
		if after := s.files(); !slices.Equal(after, before) {
			t.Errorf("the module has changed from %q to %q", before, after)
		}
	})
	return s
}

func (s shop) files() (all []string) {
	filepath.Walk(s.dir, func(name string, info fs.FileInfo, _ error) error {
		all = append(all, fmt.Sprint(name, info.ModTime()))
		return nil
	})
	return all
}

// command returns a shell command in the module, which has no network. $DISTKIT is the executable.
func (s shop) command(line string) *exec.Cmd {
	path, err := distkit.Path()
	if err != nil {
		s.t.Fatal(err)
	}
	cmd := exec.Command("sh", "-c", "exec env "+line)
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), "DISTKIT="+path, "TMPDIR="+s.temp, "GOPROXY=off", "GOWORK=", "GOFLAGS=-buildvcs=false",
		"GITHUB_ACTIONS=", "GITHUB_STEP_SUMMARY=", fmt.Sprint("NOW=", time.Now().Unix()))
	return cmd
}

// run checks the exit status of a command, and its output as e2e.Wrong does.
func (s shop) run(line string, status int, want ...string) string {
	s.t.Helper()
	cmd := s.command(line)
	out, err := cmd.CombinedOutput()
	if wrong := e2e.Wrong(string(out), want...); wrong != nil || cmd.ProcessState.ExitCode() != status {
		s.t.Fatalf("%s: %v, want status %d; %v\n%s", line, err, status, wrong, out)
	}
	if left, _ := os.ReadDir(s.temp); len(left) > 0 {
		s.t.Errorf("%s has left %v", line, left)
	}
	return string(out)
}

const simulate = `"$DISTKIT" simulate -tags=full `

func TestNoTestIsDropped(t *testing.T) {
	s := newShop(t)
	server, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	profile := filepath.Join(t.TempDir(), "cover.out")
	cmd := s.command(fmt.Sprintf("SERVER=%v %s -json -skip=Flaky -coverprofile='%s' ./... -size=3", server.Addr(), simulate, profile))
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v\n%s%s", err, stdout, &stderr)
	}

	var report struct{ Summary suite.Summary }
	lines := strings.Split(strings.TrimSpace(string(stdout)), "\n")
	if err := json.Unmarshal([]byte(lines[len(lines)-1]), &report); err != nil {
		t.Fatalf("%v\n%s", err, &stderr)
	}
	blockers := make(map[string]string)
	for _, g := range slices.Concat(report.Summary.NotSimulated, report.Summary.Notes) {
		for _, m := range g.Tests {
			blockers[m.Test] += g.Text
		}
	}
	verdicts, logs := make(map[string]string), make(map[string]string)
	for line := range bytes.Lines(stdout) {
		var e transcript.Event
		if err := json.Unmarshal(line, &e); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		verdicts[e.Test] = e.Action
		logs[e.Test] += e.Output
	}
	for test, want := range map[string]struct{ verdict, blocker, log string }{
		"TestSleeps":        {"pass", "", `(2\d|30) trials`},
		"TestOpens":         {"pass", "", `1 trial in`},
		"TestAsItIs":        {"pass", "", `fingerprint`},
		"TestDate":          {"pass", "", `fingerprint`},
		"FuzzPrice":         {"pass", "", `fingerprint`},
		"TestA":             {"pass", "", `fingerprint`},
		"TestLeak":          {"pass", "", `leaked.*util_test.go:21`},
		"TestSkips":         {"skip", "", `not today`},
		"TestStartsProgram": {"pass", "program", `not simulated`},
		"TestAllocations":   {"pass", "", `fingerprint`},
		"TestNeedsAnother":  {"pass", "without the package's other tests", `!not opened`},
		"TestNeedsServer":   {"pass", "skips", `not simulated`},
		"Example":           {"pass", "Example", `not simulated`},
		"TestB":             {"pass", "program", `not simulated`},
		"TestMeantToFail":   {"pass", "program", `not simulated`},
		"TestFlakyTickets":  {},
	} {
		isListed := (blockers[test] == "") == (want.blocker == "") && e2e.Wrong(blockers[test], want.blocker) == nil
		if verdicts[test] != want.verdict || !isListed || e2e.Wrong(logs[test], want.log) != nil {
			t.Errorf("%s: got %q and the obstacle %q, want %+v\n%s", test, verdicts[test], blockers[test], want, logs[test])
		}
	}
	if got := report.Summary; got.Simulated != 9 || got.Real != 5 || got.Skipped != 2 || len(got.Stuck) != 1 {
		t.Errorf("the summary is %s", lines[len(lines)-1])
	}

	covered, _ := os.ReadFile(profile)
	if wrong := e2e.Wrong(string(covered)+logs[""], `\Amode: set\n`, `shop.go:20\..* 1 1\n`, `shop.go:22\..* 1 1\n`, `shop.go:24\..* 1 0\n`, `shop\t.*coverage: 22.2% of`); wrong != nil {
		t.Errorf("%v\n%s%s", wrong, covered, logs[""])
	}
}

var replay = regexp.MustCompile(`(?m)^replay: (.*TestFlakyTickets.*)`)

func TestFlakesAreGroupedAndReplayed(t *testing.T) {
	s := newShop(t)
	summary := filepath.Join(t.TempDir(), "summary.md")
	// A test stops at its first failure, so a wide margin of 50 seeds costs little.
	out := s.run("GITHUB_ACTIONS=true GITHUB_STEP_SUMMARY='"+summary+"' "+simulate+"-real=false -count=10 -run=Flaky", 1,
		`TestFlakyTickets in example.com/shop: the test fails with -seed=\d+, .*\n  flaky_test.go:27: sold twice: \d+\nit needs a goroutine that yields\n`,
		`the same line fails TestFlakyTicketsAgain/sub \(-seed=\d+\), TestFlakyOnAFake`,
		`TestFlakyHurry .*\n  flaky_test.go:48: too slow\nit needs a goroutine that yields\n`,
		`earlier lines`, `!noise 10\n`, `::error file=.*flaky_test.go,line=27,`, `::error file=.*flaky_test.go,line=48,`, `found a failure in 4 tests`)
	if text, _ := os.ReadFile(summary); !bytes.Contains(text, []byte("sold twice")) {
		t.Errorf("the summary of the step is %q", text)
	}
	sold := regexp.MustCompile(`(?m)^  flaky_test.go:27: (sold twice: \d+\n)`).FindStringSubmatch(out)[1] // that of the shrunk trial
	command := replay.FindStringSubmatch(out)[1]
	if wrong := e2e.Wrong(command, ` -date=20\d\d-`, ` -tags=full `); wrong != nil {
		t.Errorf("%s: %v", command, wrong)
	}
	s.run(command, 1, sold, `noise 10\n`, `after 1 seed`, `!not simulated`)
}

func TestRealVerdictsCount(t *testing.T) {
	newShop(t).run("BROKEN=1 "+simulate+"-run='Program|Allocations|Example|Opens'", 1,
		`--- FAIL: TestStartsProgram`, `it allocates`, `--- FAIL: Example`, `found a failure in 3 tests: 2 tests simulated`)
}

func TestSeedNeverFallsBack(t *testing.T) {
	s := newShop(t)
	s.run(simulate+"-seed=1 -run='NeedsAnother|Program|Example' . ./b/...", 1,
		`--- FAIL: TestNeedsAnother`, `not simulated: .*program`, `\n    example.com/shop.TestStartsProgram at`, `!os/exec\.`,
		`2 tests simulated in 2 trials and 1 together, 1 not run`)
	s.run(`MAIN_FILE="$TMPDIR/main has run" `+simulate+"-seed=1 ./b/...", 2, `TestB`, `not all tests have run`) // which leaves no file
}

// The fixture's dist is a stand-in, since the real one would double the time of the build.
func TestOwnVersionOfDist(t *testing.T) {
	newShop(t).run(simulate+"-C=withdist", 1,
		`TestFails in example.com/withdist: it fails on real Go`,
		`not simulated: the package imports another version of dist.*\n  TestFails, TestPlain in`, `2 only on real Go`)
}

func TestLeaksFailOnRequest(t *testing.T) {
	newShop(t).run(simulate+"-leaks -run=Leak ./a/...", 1, `--- FAIL: TestLeak`, `replay: .* -leaks `, `!not simulated`)
}

func TestEndlessPollingIsSoonAHang(t *testing.T) {
	newShop(t).run(`"$DISTKIT" simulate -tags=endless -seed=1 -timeout=3m ./endless`, 1, `the test hangs`, `endless_test.go:11`)
}

func TestBuildErrorsAndCgo(t *testing.T) {
	s := newShop(t, txtar.File{Name: "go.work", Data: []byte("go 1.22\n\nuse .\n")})
	if out, _ := exec.Command("go", "env", "CGO_ENABLED").Output(); string(out) != "1\n" {
		t.Skip("needs a C compiler")
	}
	s.run(`"$DISTKIT" simulate -tags=broken,withc -run='TestA$|TestC' ./a/... ./broken ./withc ./missing`, 2,
		`broken_test.go:5:.*cannot use`, `FAIL\texample.com/shop/broken \[build failed\]`, `ok  \texample.com/shop/a/util`,
		`not simulated: package example.com/shop/withc uses cgo.*\n  TestC`, `2 packages did not build: 1 test simulated.* 1 only on real Go`)
}

// Only TestSleeps can use the time, and Ctrl-C ends its hunt with what it has.
func TestHuntUntilInterrupt(t *testing.T) {
	s := newShop(t)
	cmd := s.command(simulate + "-for=1h -real=false -p=2 -run='Opens|Sleeps|FlakyTickets$' . ./a/...")
	pipe, err := cmd.StdoutPipe()
	if cmd.Stderr = cmd.Stdout; err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	var out string
	for lines := bufio.NewScanner(pipe); lines.Scan(); {
		if out += lines.Text() + "\n"; strings.Contains(lines.Text(), "TestFlakyTickets of example.com/shop fails with") {
			cmd.Process.Signal(os.Interrupt)
		}
	}
	cmd.Wait()
	if wrong := e2e.Wrong(out, `replay: `, `found a failure in 1 test`); wrong != nil || cmd.ProcessState.ExitCode() != 1 {
		t.Errorf("%v, %v\n%s", cmd.ProcessState, wrong, out)
	}
	s.run(simulate+"-for=1h -run=Opens", 0, `no failure found: 1 test simulated in 1 trial\n`, `to test more: .* -for=300m .*-race `)
}

func TestNothingOutlivesAKill(t *testing.T) {
	s, pidFile := newShop(t), filepath.Join(t.TempDir(), "pid")
	cmd := s.command("PID_FILE='" + pidFile + "' " + simulate + "-run=Stays ./a/...")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	defer cmd.Process.Kill()
	var pid int
	dist.Eventually(t, 15*time.Minute, func(t testing.TB) { // it may have to build first
		text, err := os.ReadFile(pidFile)
		if pid, _ = strconv.Atoi(string(text)); pid == 0 {
			t.Error("the test has not begun on real Go:", err)
		}
	})
	cmd.Process.Kill()
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if command, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)); len(command) > 0 {
			t.Errorf("%q still runs", command)
		}
		if left, _ := filepath.Glob(filepath.Join(s.temp, "dist-*")); left != nil {
			t.Errorf("it has left %v", left)
		}
	})
}

func TestDelve(t *testing.T) {
	s := newShop(t)
	if _, err := exec.LookPath("dlv"); err != nil {
		t.Skip("needs Delve: go install github.com/go-delve/delve/cmd/dlv@latest")
	}
	cmd := s.command(simulate + "-debug -seed=1 -run=Leak ./a/...")
	pipe, err := cmd.StdoutPipe()
	if cmd.Stderr = cmd.Stdout; err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	var out []byte
	for lines := bufio.NewScanner(pipe); lines.Scan(); {
		out = fmt.Appendln(out, lines.Text())
		if _, addr, ok := strings.Cut(lines.Text(), "dlv connect "); ok {
			client := exec.Command("dlv", "connect", "--allow-non-terminal-interactive", addr)
			client.Env = append(os.Environ(), "XDG_CONFIG_HOME="+t.TempDir(), "TERM=dumb")
			client.Stdin = strings.NewReader("break util.TestLeak\ncontinue\ncontinue\nexit\n")
			session, _ := client.CombinedOutput()
			out = append(out, session...)
		}
	}
	if err, wrong := cmd.Wait(), e2e.Wrong(string(out), `=>.*func TestLeak`, `under Delve, the trial had the fingerprint`); err != nil || wrong != nil {
		t.Errorf("%v, %v\n%s", err, wrong, out)
	}
}

func TestRefusals(t *testing.T) {
	s := newShop(t)
	for line, want := range map[string]string{
		simulate + "-msan -real=false":          `-msan cannot be simulated`,
		"GOFLAGS=-msan " + simulate + "-seed=1": `-msan cannot be simulated`,
		"GOOS=darwin " + simulate + "-debug":    `simulation needs linux`,
		"DIST_STRICT=ALL " + simulate:           `DIST_STRICT=ALL is not valid`,
		simulate + "-cpu=1,many":                `from 1 to`,
		simulate + "-debug=2345":                `such as 127.0.0.1:2345`,
		"GOFLAGS=-bench=. " + simulate:          `-bench=.: .*use go test`,
		simulate + "-run=\\(":                   `missing closing`,
		simulate + "-count=0":                   `from 1 to`,
		simulate + "-shuffle=maybe":             `on, off or a whole number`,
		simulate + "-without=pauses":            `no variation "pauses": use some of yield,`,
		simulate + "-accept":                    `name one with -known`,
		simulate + "-omit=TestOpens":            `-omit needs the -seed`,
		simulate + "-accept -known=no/such":     `cannot write to no/such`,
		simulate + "-seed=0":                    `from 1`,
		simulate + "-date=tomorrow":             `such as 2027`,
		simulate + "shop.go shop_test.go":       `name their package`,
		simulate + "./none":                     `(?s)no test files.*no test matches`,
		simulate + "-debug -run=TestX ./none":   `exactly one test`,
	} {
		s.run(line, 2, want)
	}
}
