//go:build linux && (amd64 || arm64)

package simulation

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/lineage"
	"github.com/distkit/dist/internal/testenv"
)

func TestNodesAreProcesses(t *testing.T) {
	p := newProject(t, searches)
	p.run("TestOwn", "DIST_SIMULATE=off", 0, `1 trial`, `!simulated`)
	p.run("TestOwn|TestVirtualDay", "DIST_STRICT=1", 0, `(?s)(5 trials[^\n]*, simulated.*){4}`, `!not covered`)
}

func TestKinds(t *testing.T) {
	const env = "KINDS_SIMULATED=1 DIST_SIMULATE=twice DIST_SEED=1 DIST_PROGRAM_TARGET_FAILPOINTS=false DIST_PROGRAM_NEXT_FAILPOINTS=false"
	newProject(t, kinds).run("TestSimulatedKinds", env, 0, `PASS: TestSimulatedKinds/loss`, `simulated`, `!SKIP`, `!not covered`)
}

// TestVerdicts has a twin in package e2e.
func TestVerdicts(t *testing.T) {
	p := newProject(t, verdicts)
	p.run("Test", "DIST_SIMULATE=all DIST_STRICT=all", 0, `PASS: TestClients/pause`, `simulated`)
	p.run("TestServesOnlyAroundFault|TestServesFarFromFault|TestServesNobody|TestNeverReady", "DIST_SIMULATE=all FLAWED=1", 1,
		`FAIL: TestServesOnlyAroundFault`, `FAIL: TestServesFarFromFault`, `FAIL: TestServesNobody`, `\[unready\]`)
}

func TestNothingEscapes(t *testing.T) {
	p := newProject(t, searches)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	file := filepath.Join(p.dir, "kept")
	if err := os.WriteFile(file, []byte("real"), 0o600); err != nil {
		t.Fatal(err)
	}
	p.run("TestEscape", "REAL_ADDR="+l.Addr().String(), 0, `simulated`)
	if text, err := os.ReadFile(file); string(text) != "real" {
		t.Errorf("the real file has %q: %v", text, err)
	}
}

func TestDiagnoses(t *testing.T) {
	const caller = `(?s:.*)misbehave.func1 at .*failures_test.go:\d+`
	for way, want := range map[string]string{
		"exec":     `unsupported: node-1 started another program` + caller,
		"call":     `unsupported: node-1 made the system call ptrace, which(?s:.*)syscall.PtraceDetach` + caller,
		"spin":     `a goroutine is spinning` + caller,
		"memory":   `outgrown the limit of 2 GiB`,
		"deadlock": `all simulated processes are deadlocked(?s:.*)TestMisbehave`,
	} {
		t.Run(way, func(t *testing.T) {
			p := newProject(t, searches)
			p.run("TestMisbehave", "WAY="+way, 1, want, `DIST_SIMULATE=off runs`, `!found a failure`)
			if p.plans() != nil {
				t.Error("a plan was saved")
			}
		})
	}
}

func TestFailureOutsideTheTrial(t *testing.T) {
	newProject(t, searches).run("TestCheckAfterRun", "", 1, `the test around it failed`, `writes were lost`)
}

func TestProgramOfAnotherModuleIsLinkedOnDemand(t *testing.T) {
	newProject(t, searches).run("TestForeignProgram", "DIST_EXPLORE_SHRINK=0", 1, `open missing.toml: no such file`, `simulated, with fingerprint`)
}

func TestFallback(t *testing.T) {
	p := newProject(t, searches)
	p.run("TestCommand", "DIST_SIMULATE=on", 1, `DIST_SIMULATE=on, but program shell cannot be simulated, because it is a command`)
	const withInit = `DIST_PROGRAM_SERVER_INIT=[["true"]]`
	const strict = withInit + " DIST_STRICT=all"
	p.run("TestOwnProcess", strict, 0, `runs on real processes: program server .* has init commands`)
	p.run("TestEitherMode", strict, 0, `--- PASS`, `runs on real processes`)
	p.run("TestNeverReal", strict, 0, `--- SKIP`, `the test has simulate=only, but`, `!started`)
}

func TestUnfitGoFallsBack(t *testing.T) {
	p := newProject(t, searches)
	p.instead = []string{"go", "test", "-C", searches.Dir(), "-count=1", "-vet=off"} // a binary of another GOROOT would count as outdated
	// The change is in the linker, so that the tests need not be compiled again.
	env := strings.Join(testenv.ChangedGo(t, "cmd/link/internal/ld/inittask.go", ") inittasks() {", ") inittasks( ) {"), " ")
	const reason = `go1\S+ cannot be simulated, because its package cmd/link/internal/ld has .*inittasks.* 0 times`
	p.run("TestEitherMode", env, 0, `--- PASS`, `runs on real processes: `+reason)
	p.run("TestNeverReal", env, 0, `--- SKIP`, `the test has simulate=only, but `+reason)
}

func TestNoFallbackForAFailedBuild(t *testing.T) {
	p := newProject(t, searches)
	for _, test := range []string{"TestNeverReal", "TestEitherMode"} {
		p.run(test, "GOCACHE=/dev/null/cache", 1, `build the simulation: .*GOCACHE are writable`, `!SKIP`, `!real processes`)
	}
	p.run("TestNeverReal", "DIST_PROGRAM_SERVER_PACKAGE=./misspelt", 1, `DIST-PROGRAM-BUILD`, `!SKIP`)
}

func TestKillLeavesNoProcess(t *testing.T) {
	cmd := newProject(t, searches).command("TestMisbehave", "WAY=spin")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	defer cmd.Process.Kill()
	var trial lineage.Process
	dist.Eventually(t, 15*time.Minute, func(t testing.TB) { // it may have to build first
		for _, pid := range host.Children(cmd.Process.Pid) {
			if exe, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid)); strings.HasSuffix(exe, ".simulated.test") {
				trial, _ = lineage.Find(pid)
				return
			}
		}
		t.Error("no trial is running")
	})
	cmd.Process.Kill()
	if !trial.Await(time.Now().Add(3 * time.Second)) { // sooner than it would give up spinning
		t.Error("the trial has outlived the test")
	}
}

func TestGoroutinesAreChargedOnlyForTheirOwnWork(t *testing.T) {
	newProject(t, searches).run("TestShortGoroutines", "", 0, `5 trials`)
}

func TestLoopsThatPollLetOthersRun(t *testing.T) {
	newProject(t, searches).run("TestPolling", "DIST_SIMULATE=twice DIST_EXPLORE=1ns", 0, `1 trial.*simulated`)
}
