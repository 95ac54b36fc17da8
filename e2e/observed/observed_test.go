//go:build linux

package observed

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"
	"github.com/distkit/dist/runtime/manager"
)

// observe runs go test in testdata/observed.
func observe(t *testing.T, env string, args ...string) *e2e.Run {
	t.Helper()
	if manager.RaceEnabled {
		args = append([]string{"-race"}, args...)
	}
	r := e2e.Prepare(t, env, exec.Command("go", append([]string{"test", "-count=1"}, args...)...))
	r.Cmd.Dir = e2e.Observed.Dir()
	return r
}

// ran reports whether a function of package observed has run, by a profile.
func ran(t *testing.T, profile, function string) bool {
	t.Helper()
	src, err := os.ReadFile(filepath.Join(e2e.Observed.Dir(), "observed.go"))
	if err != nil {
		t.Fatal(err)
	}
	before, _, ok := strings.Cut(string(src), "func "+function+"(")
	if !ok {
		t.Fatalf("no function %s", function)
	}
	line := strings.Count(before, "\n") + 1
	// A block begins at its brace, or since Go 1.27 at its first statement.
	m := regexp.MustCompile(fmt.Sprintf(`observed\.go:(?:%d|%d)\.\S+ \d+ (\d+)\n`, line, line+1)).FindAllStringSubmatch(profile, -1)
	if m == nil {
		t.Fatalf("%s is not in the profile:\n%s", function, profile)
	}
	for _, m := range m {
		if m[1] != "0" {
			return true
		}
	}
	return false
}

// Lines that ran on nodes count, however the nodes ended, or it is said that
// they do not. Each test of one run has a function and an end of its own.
func TestCoverage(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	const lost = `coverage of node-1 \(pid \d+\) is lost: `
	tests := []struct {
		test, function string
		counts         bool
		want           string
	}{
		{"TestRetired", "Retired", true, "!is lost"},
		{"TestStopped", "Stopped", true, "!is lost"},
		{"TestRestarted", "Restarted", true, "!is lost"},
		{"TestReused", "Reused", true, "!is lost"},
		{"TestKilled", "Killed", true, "!is lost"},
		{"TestKilledPaused", "KilledPaused", false, lost + `.* signal: killed`},
		{"TestCrashed", "Crashed", false, lost + `.* exit status 2`},
		{"TestProgram", "Served", true, "!is lost"},
		{"TestProgramDeaf", "ServedDeaf", false, lost + "deaf writes its coverage when main returns"},
	}
	var names []string
	for _, test := range tests {
		names = append(names, test.test)
	}
	mode := "set" // in which a process can write nothing before it ends
	if manager.RaceEnabled {
		mode = "atomic" // go test has no other then
	}
	dir := t.TempDir()
	profile := filepath.Join(dir, "cover.out")
	r := observe(t, "", "-v", "-run=^("+strings.Join(names, "|")+")$", "-covermode="+mode, "-coverprofile="+profile, "-args", "-test.gocoverdir="+dir)
	out := r.Check(t, 0, `coverage: [1-9][0-9.]*% of statements`)
	nodes, err := os.ReadFile(profile)
	if err != nil {
		t.Fatal(err)
	}
	// What go test makes of the directory leaves out all executables but its own.
	programs, err := exec.Command("go", "tool", "covdata", "textfmt", "-i="+dir, "-o=/dev/stdout").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, programs)
	}
	for _, test := range tests {
		t.Run(test.test, func(t *testing.T) {
			counts := string(nodes)
			if strings.HasPrefix(test.test, "TestProgram") {
				counts = string(programs)
			}
			if got := ran(t, counts, test.function); got != test.counts {
				t.Errorf("%s counts: %v, want %v", test.function, got, test.counts)
			}
			if wrong := e2e.Wrong(e2e.Said(t, out, test.test), test.want); len(wrong) > 0 {
				t.Errorf("%s\n%s", strings.Join(wrong, "\n"), out)
			}
		})
	}
}

// A race fails the test that caused it, with the race detector's report.
func TestRaces(t *testing.T) {
	if !manager.RaceEnabled {
		t.Skip("needs -race")
	}
	t.Parallel()
	tests := []string{"TestRaceRunning", "TestRaceKilled", "TestRaceRestarted", "TestRaceReused", "TestProgramRace", "TestProgramRaceKilled", "TestProgramRaceAtStart"}
	// Package testing hears of a race in the test process whatever GORACE says.
	env := "GORACE=exitcode=0:log_path=" + filepath.Join(t.TempDir(), "race")
	out := e2e.NewRun(t, e2e.Observed, env, "-test.v", "-test.run=^("+strings.Join(tests, "|")+")$").Check(t, 1)
	for _, test := range tests {
		t.Run(test, func(t *testing.T) {
			said := e2e.Said(t, out, test)
			if wrong := e2e.Wrong(said, `DIST-NODE-RACE`, `WARNING: DATA RACE`, `observed\.Race`, `observed\.go:\d+`, `FAIL: `+test+` `, `!FAIL: \S+/innocent`); len(wrong) > 0 {
				t.Errorf("%s\n%s", strings.Join(wrong, "\n"), out)
			}
			if strings.Contains(said, "/guilty") && !strings.Contains(said, "FAIL: "+test+"/guilty") {
				t.Errorf("another test is charged with it:\n%s", out)
			}
		})
	}
}

// The facts of a test's cluster are attributes of the test.
func TestAttributes(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	bin := t.TempDir()
	t.Cleanup(testenv.ReuseBinaries(fmt.Sprint("go test ", e2e.Observed.Dir(), manager.RaceEnabled), bin))
	r := observe(t, "DIST_ARTIFACTS_KEEP=always", "-ldflags=-s -w", "-o="+bin+"/", "-json", "-run=^TestRetired$")
	r.Cmd.Stderr = nil
	r.Check(t, 0)
	got := make(map[string]string)
	for dec := json.NewDecoder(bytes.NewReader(r.Out.Bytes())); dec.More(); {
		var e struct{ Action, Test, Key, Value string }
		if err := dec.Decode(&e); err != nil {
			t.Fatalf("not JSON: %v\n%s", err, r.Out.String())
		}
		if e.Action == "attr" && e.Test == "TestRetired" {
			got[e.Key] = e.Value
		}
	}
	if h := e2e.Recorded(t, filepath.Join(got["dist.artifacts"], "events.jsonl")).Header; h.Within != fmt.Sprintf("go-test-%d", r.Cmd.Process.Pid) {
		t.Errorf("dist.artifacts: %+v, of go test %d", h, r.Cmd.Process.Pid)
	}
	checkAttributes(t, got, map[string]string{
		"dist.cluster": `^\w+-1$`, "dist.nodes": `^1$`, "dist.outcome": `^start$`, "dist.reason": `^1 node, as set by the test`, "dist.backend": `^process$`, "dist.artifacts": `[/\\]dist-\d+-\d+-\S+$`})

	for _, test := range []struct {
		name   string
		env    string
		status int
		want   map[string]string // expressions
	}{
		{"nothing kept", "", 0, map[string]string{"dist.cluster": `1`, "dist.nodes": `1`, "dist.outcome": `start`, "dist.reason": `test`, "dist.backend": `process`}},
		{"skipped", "DIST_CLUSTER_MODE=off", 0, map[string]string{"dist.outcome": `^skip$`, "dist.reason": `off`, "dist.code": `^DIST-MODE-OFF$`}},
		{"failed", "DIST_CLUSTER_MODE=manual", 1, map[string]string{"dist.outcome": `^fail$`, "dist.reason": `manual`, "dist.code": `^DIST-MODE-MANUAL$`, "dist.artifacts": `[/\\]dist-\d+-\d+-\S+$`}},
	} {
		t.Run(test.name, func(t *testing.T) {
			out := e2e.NewRun(t, e2e.Observed, test.env, "-test.v", "-test.run=^TestRetired$").Check(t, test.status)
			got := make(map[string]string)
			for _, m := range regexp.MustCompile(`(?m)^=== ATTR  TestRetired (\S+) (.*)$`).FindAllStringSubmatch(out, -1) {
				got[m[1]] = m[2]
			}
			checkAttributes(t, got, test.want)
		})
	}
}

// checkAttributes fails unless there are those that expressions are given for, and
// no others.
func checkAttributes(t *testing.T, got, want map[string]string) {
	t.Helper()
	for key, expr := range want {
		if !regexp.MustCompile(expr).MatchString(got[key]) {
			t.Errorf("%s is %q, want %q", key, got[key], expr)
		}
	}
	if len(got) != len(want) {
		t.Errorf("attributes %q, want %q", got, want)
	}
}

// Profiles that go test is asked for are of the nodes, too.
func TestProfiles(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	dir := t.TempDir()
	r := e2e.NewRun(t, e2e.Observed, "OBSERVED_KILL=1", "-test.v", "-test.run=^Test(Profiled|Restarted)$", "-test.outputdir="+dir,
		"-test.cpuprofile=cpu.out", "-test.memprofile=mem.out", "-test.blockprofile=block.out", "-test.mutexprofile=mutex.out", "-test.trace=trace.out")
	r.Check(t, 0, `profiles of node-2 \(pid \d+\) are lost: .* signal: killed`)
	for _, file := range []string{
		"cpu.TestProfiled.node-1.out", "mem.TestProfiled.node-1.out", "block.TestProfiled.node-1.out", "mutex.TestProfiled.node-1.out",
		"cpu.TestRestarted.node-1.out", "cpu.TestRestarted.node-1-2.out",
	} {
		unpacked(t, filepath.Join(dir, file))
	}
	if out := readable(t, filepath.Join(dir, "cpu.TestProfiled.node-1.out")); !strings.Contains(out, "observed.Spin") {
		t.Errorf("nobody has seen it spin:\n%s", out)
	}
	if b, err := os.ReadFile(filepath.Join(dir, "trace.TestProfiled.node-1.out")); err != nil || !bytes.HasPrefix(b, []byte("go 1.")) {
		t.Errorf("no trace: %v", err)
	}
	if _, err := os.Stat(filepath.Join(dir, "cpu.TestProfiled.node-2.out")); err == nil {
		t.Error("there is one of the killed node")
	}
}

// unpacked is what a profile has in it. It fails if the profile is not whole.
func unpacked(t *testing.T, file string) string {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Error(err)
		return ""
	}
	defer f.Close()
	var b []byte
	r, err := gzip.NewReader(f)
	if err == nil {
		b, err = io.ReadAll(r)
	}
	if err != nil || len(b) == 0 {
		t.Errorf("%s: %d bytes, %v", file, len(b), err)
	}
	return string(b)
}

// readable is what go tool pprof makes of a profile.
func readable(t *testing.T, file string) string {
	t.Helper()
	out, err := exec.Command("go", "tool", "pprof", "-top", "-cum", file).CombinedOutput()
	if err != nil {
		t.Errorf("%s: %v\n%s", file, err, out)
	}
	return string(out)
}

// Nodes can be looked into while they run.
func TestInspected(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	dir := t.TempDir()
	e2e.NewRun(t, e2e.Observed, "OBSERVED_DIR="+dir, "-test.run=^TestInspected").Check(t, 0, `PASS`)
	for _, name := range []string{"cpu", "heap", "goroutine", "block", "mutex"} {
		out := unpacked(t, filepath.Join(dir, name))
		if name == "cpu" && !strings.Contains(out, "observed.Spin") || name == "goroutine" && !strings.Contains(out, "dist/internal/cluster/node.Serve") {
			t.Errorf("%s has not seen it:\n%s", name, out)
		}
	}
}

// debuggee builds testdata/observed, and no other package, with what debuggers need.
func debuggee(t *testing.T) string {
	t.Helper()
	bin := filepath.Join(t.TempDir(), "observed.test")
	args := []string{"test", "-c", "-gcflags=-N -l", "-o", bin}
	if manager.RaceEnabled {
		args = append(args, "-race")
	}
	save := testenv.ReuseBinaries(fmt.Sprint("debuggee ", e2e.Observed.Dir(), manager.RaceEnabled), filepath.Dir(bin))
	if out, err := exec.Command("go", append(args, "../../testdata/observed")...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	save()
	return bin
}

// A debugged is a run of testdata/observed that waits for a debugger, without a
// terminal to say so on.
type debugged struct {
	*e2e.Run
	t    *testing.T
	said string // file
	at   int    // of it that has been read
}

func debug(t *testing.T, bin, env string, args ...string) *debugged {
	t.Helper()
	d := &debugged{Run: e2e.Prepare(t, env, exec.Command(bin, append([]string{"-test.v", "-test.timeout=0"}, args...)...)), t: t, said: filepath.Join(t.TempDir(), "out")}
	f, err := os.Create(d.said)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	d.Cmd.Dir = "../../testdata/observed"
	d.Cmd.Stdout, d.Cmd.Stderr = f, f
	d.Cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	d.Start(t)
	return d
}

// says waits until the run has printed what an expression matches, after what it
// matched last, and returns the group in it.
func (d *debugged) says(expr string) string {
	d.t.Helper()
	re := regexp.MustCompile(expr)
	for deadline := time.Now().Add(60 * time.Second); ; time.Sleep(5 * time.Millisecond) {
		b, err := os.ReadFile(d.said)
		if err != nil {
			d.t.Fatal(err)
		}
		if m := re.FindSubmatchIndex(b[d.at:]); m != nil {
			at := d.at
			d.at += m[1]
			return string(b[at+m[2] : at+m[3]])
		}
		if time.Now().After(deadline) {
			d.t.Fatalf("it does not say %q:\n%s", expr, b)
		}
	}
}

// ends waits for the end of the run.
func (d *debugged) ends(status int) {
	d.t.Helper()
	d.Cmd.Wait()
	if got := d.Cmd.ProcessState.ExitCode(); got != status {
		b, _ := os.ReadFile(d.said)
		d.t.Errorf("exit status %d, want %d\n%s", got, status, b)
	}
	d.Clean(d.t)
}

// delve runs commands of Delve and returns what it prints.
func delve(t *testing.T, commands string, args ...string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "commands")
	if err := os.WriteFile(file, []byte(commands), 0o600); err != nil {
		t.Error(err) // not Fatal: some do this in a goroutine
		return ""
	}
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, "dlv", append(args, "--allow-non-terminal-interactive", "--init="+file)...)
	out, err := cmd.CombinedOutput()
	if ctx.Err() != nil {
		t.Errorf("dlv %s has not ended: %v\n%s", args, err, out)
	}
	return string(out)
}

const stopThere = "break observed.Retired\ncontinue\nprint n+41\nclear 1\n"

// A node that is to be debugged waits, stops at a breakpoint, and goes on.
func TestDebugger(t *testing.T) {
	testenv.NeedExtended(t)
	dlv, err := exec.LookPath("dlv")
	if err != nil {
		t.Skip("needs dlv: go install github.com/go-delve/delve/cmd/dlv@v1.27.2")
	}
	bin := debuggee(t)
	stopped := func(t *testing.T, out string) {
		t.Helper()
		if !regexp.MustCompile(`(?s)Breakpoint 1.*observed\.Retired.*\n42\n`).MatchString(out) {
			t.Errorf("it has not stopped there:\n%s", out)
		}
	}
	const connect = `(?s)node-2 of TestDebugged \(pid \d+\) is stopped under Delve.*?dlv connect (127\.0\.0\.1:\d+)\n`
	t.Run("by dist", func(t *testing.T) {
		t.Parallel()
		// No timeout of ours is any longer than this.
		d := debug(t, bin, "DIST_DEBUG=node-2 DIST_CLUSTER_START_TIMEOUT=1ms DIST_CLUSTER_STOP_TIMEOUT=1ms", "-test.run=^TestDebugged$")
		addr := d.says(connect)
		stopped(t, delve(t, stopThere+"continue\n", "connect", addr))
		d.says(`(PASS): TestDebugged`)
		d.ends(0)
	})
	t.Run("restarted and killed", func(t *testing.T) {
		t.Parallel()
		d := debug(t, bin, "DIST_DEBUG=node-2 OBSERVED_RESTART=1", "-test.run=^TestDebugged$")
		for range 3 {
			addr := d.says(connect)
			go delve(t, "continue\n", "connect", addr)
			d.says(`(goes on)`)
		}
		d.says(connect) // restarted again
		d.Cmd.Process.Kill()
		d.ends(-1)
	})
	t.Run("by hand", func(t *testing.T) {
		t.Parallel()
		d := debug(t, bin, "DIST_DEBUG=node-2 PATH=/nonexistent", "-test.run=^TestDebugged$")
		pid := d.says(`(?s)waits for a debugger.*?dlv attach (\d+)\n`)
		stopped(t, delve(t, stopThere+"continue\n", "attach", pid))
		d.says(`(PASS): TestDebugged`)
		d.ends(0)
	})
	t.Run("without debug information", func(t *testing.T) {
		t.Parallel()
		stripped := filepath.Join(t.TempDir(), "stripped.test")
		if out, err := exec.Command("go", "test", "-c", "-ldflags=-s -w", "-o", stripped, "../../testdata/observed").CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		d := debug(t, stripped, "DIST_DEBUG=node-2 PATH="+filepath.Dir(dlv), "-test.run=^TestDebugged$")
		addr := d.says(connect)
		d.says(`(run it with -o FILE)`)
		delve(t, "continue\n", "connect", addr)
		d.ends(0)
	})
	t.Run("without leave", func(t *testing.T) {
		t.Parallel()
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "dlv"), []byte("#!/bin/sh\necho could not attach: operation not permitted\nexit 1\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		d := debug(t, bin, "DIST_DEBUG=node-2 PATH="+dir, "-test.run=^TestDebugged$")
		d.says(`debug node-2: (dlv attach \d+ has ended without listening)`)
		d.says(`(could not attach: operation not permitted)`)
		d.says(`(ptrace_scope)`)
		d.ends(1)
	})
	t.Run("no such node", func(t *testing.T) {
		t.Parallel()
		d := debug(t, bin, "DIST_DEBUG=node-7", "-test.run=^TestDebugged$")
		d.says(`(TestDebugged has no node-7: its cluster has 2 nodes)`)
		d.ends(0)
		d = debug(t, bin, "DIST_DEBUG=2", "-test.run=^TestDebugged$")
		d.says(`(DIST_DEBUG=2: "2" is not the name of a node)`)
		d.ends(1)
	})
}
