//go:build linux && (amd64 || arm64)

package simulation

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/report"
	"github.com/distkit/dist/internal/testenv/e2e"
)

func wantText(t *testing.T, text []byte, want ...string) {
	t.Helper()
	if wrong := e2e.Wrong(string(text), want...); wrong != nil {
		t.Errorf("%v in:\n%s", wrong, text)
	}
}

func TestReportOrdersLogsAndMarksTheCause(t *testing.T) {
	out := newProject(t, searches).run("TestGamble", "DIST_SEED=1 DIST_EXPLORE=10m DIST_EXPLORE_SHRINK=10m", 1, `inevitable after 1\.\d+s`)
	dir := regexp.MustCompile(`report: go tool distkit report '?([^'\n]+)`).FindStringSubmatch(out)[1]
	merged, _ := os.ReadFile(filepath.Join(dir, "merged.log"))
	var counting string
	for n := range 30 {
		counting += fmt.Sprintf(`node-%d\] count %d\n.*`, n%3+1, n)
	}
	wantText(t, merged, counting, `in the air\n.*the failure is inevitable\n.*has landed`)

	file, _ := os.ReadFile(filepath.Join(dir, "events.jsonl"))
	run, err := report.Read(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	test := report.Analyze(run).Tests[0]
	wantText(t, fmt.Append(nil, test.Story.Steps), `the failure is inevitable`)
	for _, step := range test.Story.Steps {
		if strings.Contains(step.Text, "inevitable") {
			wantText(t, []byte(out), fmt.Sprintf("inevitable after %v on", (step.At-test.Zero).Round(time.Millisecond)))
		}
	}
}

func TestDelve(t *testing.T) {
	p := newProject(t, searches)
	needDelve(t)
	found := p.run("TestGamble", "DIST_SEED=1 DIST_EXPLORE=10m DIST_EXPLORE_SHRINK=1ns", 1, `debug:  DIST_DEBUG=all go test`)
	cmd := p.command("TestGamble/^[0-9a-f]+$", "DIST_DEBUG=all")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // or the instructions would go to the terminal
	stdout, err := cmd.StdoutPipe()
	if cmd.Stderr = cmd.Stdout; err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	var out, session []byte
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		out = fmt.Appendln(out, lines.Text())
		if _, addr, ok := strings.Cut(lines.Text(), "dlv connect "); ok {
			client := exec.Command("dlv", "connect", "--allow-non-terminal-interactive", addr)
			client.Env = append(os.Environ(), "XDG_CONFIG_HOME="+p.dir)
			client.Stdin = strings.NewReader(`break simulation.say if runtime.simNode == "node-2"
				continue
				continue
				print n*1001
				next
				restart
				continue
				print n*1001
				clearall
				continue
				exit
			`)
			session, _ = client.CombinedOutput()
		}
	}
	wantText(t, session, `(?s)\b4004\n.*\b1001\n`)
	wantText(t, out, `the saved plan fails`, `under Delve, the trial had the `+strings.TrimPrefix(fingerprint.FindString(found), "simulated, with "), `!explore: DIST_DEBUG`)
}

func TestLeaseOfHours(t *testing.T) {
	p := newProject(t, searches)
	// Not every trial outlasts the lease, so let a search find one that does.
	found := p.run("TestLongLease", search+"WAY=expire", 1, `the lease has expired`, replayCommand.String())
	seed := replayCommand.FindStringSubmatch(found)[1]
	out := p.run("TestLongLease", seed, 0, `longest outage.* 22h`, `!not covered`)
	if operations, _ := strconv.Atoi(regexp.MustCompile(`(\d+) operations`).FindStringSubmatch(out)[1]); operations > 4000 {
		t.Errorf("the clients have not rested:\n%s", out)
	}
	p.run("TestLongLease", "DIST_SIMULATE=off", 0, `not covered: .*no outage has outlasted the lease of 20h`)
	p.run("TestLongLease", "WAY=clocks DIST_SEED=1", 1, `not checked: .*no outage has outlasted`)
	p.run("TestLongLease", seed+" WAY=expire", 1, `the lease has expired`)
	p.run("TestLongLease", "DIST_SIMULATE=off", 0, `not covered: .*take too long for real processes`, `!the saved plan fails`)
}

func TestNodesAndDisksDifferInSpeed(t *testing.T) {
	newProject(t, searches).run("TestSpeeds", "", 0, `5 trials`)
}

func TestKillUnderDelveLeavesNoFiles(t *testing.T) {
	p, temp := newProject(t, searches), t.TempDir()
	needDelve(t)
	cmd := p.command("TestGamble", "DIST_SEED=1 DIST_DEBUG=all")
	cmd.Env, cmd.SysProcAttr = append(cmd.Env, "TMPDIR="+temp), &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	defer cmd.Process.Kill()
	awaitJobs := func(n int, limit time.Duration) {
		dist.Eventually(t, limit, func(t testing.TB) {
			if jobs, _ := filepath.Glob(filepath.Join(temp, "*/debug-*/job")); len(jobs) != n {
				t.Errorf("Delve's files: %q, want %d", jobs, n)
			}
		})
	}
	awaitJobs(1, 15*time.Minute) // it may have to build first
	cmd.Process.Kill()
	awaitJobs(0, time.Minute)
}

func needDelve(t *testing.T) {
	if _, err := exec.LookPath("dlv"); err != nil {
		t.Skip("needs Delve: go install github.com/go-delve/delve/cmd/dlv@latest")
	}
}
