//go:build linux && (amd64 || arm64)

package simulation

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

const (
	ordinaryStuck = "TestStuck$"
	searchStuck   = "TestStuckInTrial"
)

func TestStuckGoroutinesAreReported(t *testing.T) {
	p := newProject(t, searches)
	for _, test := range []string{ordinaryStuck, searchStuck} {
		for where, on := range map[string]string{"test": "", "node": " on node-1", "killed": " on node-1"} {
			if where == "killed" && test == searchStuck {
				continue
			}
			// The second run of each trial does not look for them, and has to have the same fingerprint.
			env := "DIST_SEED=1 DIST_STRICT=all DIST_SIMULATE=twice WHERE=" + where
			p.run(test, env+" WAY=held", 0, `!leaked`,
				`probably deadlocked`+on+`: simulation.\(\*ledger\).audit waits for a lock at stuck_test.go:\d+ \(started at stuck_test.go:\d+\); replay: DIST_SEED=1 `)
			status, verdict := 1, `stuck_test.go:\d+: deadlock: goroutines wait for each other's locks`
			if where == "killed" { // the record of a trial ends without those goroutines
				status, verdict = 0, `no failure found`
			}
			p.run(test, env+" WAY=deadlock DIST_EXPLORE_SHRINK=0", status, verdict, `!leaked`,
				`probably deadlocked`+on+`: simulation.\(\*ledger\).audit`, `probably deadlocked`+on+`: simulation.\(\*ledger\).transfer`)
			p.run(test, env+" WAY=leak", 0, `!deadlocked`,
				`leaked`+on+`: simulation.askWithTimeout.func1 waits to send on a channel at stuck_test.go:\d+ \(2 goroutines, started at`,
				`leaked`+on+`: simulation.drain\S+ waits to receive`)
			p.run(test, env+" WAY=idle", 0, `!leaked`, `!deadlocked`)
		}
	}
}

func TestStuckGoroutinesAreShownWithoutVerbose(t *testing.T) {
	p := newProject(t, searches)
	cmd := p.command(ordinaryStuck, "WHERE=test WAY=leak DIST_REPORT="+p.dir)
	cmd.Args = slices.DeleteFunc(cmd.Args, func(arg string) bool { return arg == "-test.v" })
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	wantText(t, out, `dist: TestStuck: leaked: .*; replay: `+firstSeed+` go test`, `!DIST_SEED=(4|39[^4])`)
	reports, _ := filepath.Glob(filepath.Join(p.dir, "report-*.json"))
	if len(reports) != 1 {
		t.Fatalf("reports for distkit test: %q, want one", reports)
	}
	summary, _ := os.ReadFile(reports[0])
	wantText(t, summary, `TestStuck: leaked: `)
}

// firstSeed is the one with which go test begins.
const firstSeed = "DIST_SEED=3377699720527873"

func TestCrashAfterTheTestFailsIt(t *testing.T) {
	newProject(t, searches).run(ordinaryStuck, "DIST_SEED=1 WHERE=test WAY=panic", 1, `panic: too late`, `after the test had returned`)
}

func TestRunningOnChangesNoVerdict(t *testing.T) {
	p := newProject(t, searches)
	p.run(ordinaryStuck, "DIST_SEED=1 WHERE=test WAY=unsupported", 0, `!unsupported`)
	p.run(ordinaryStuck, "DIST_SEED=1 WHERE=test WAY=throw", 0, `!unsupported`)
}

func TestLeaksFailOnRequest(t *testing.T) {
	p := newProject(t, searches)
	const env = "DIST_SIMULATION_LEAKS=true WHERE=node "
	p.run(ordinaryStuck, env+"WAY=idle DIST_SEED=1", 0)
	p.run(ordinaryStuck, env+"WAY=leak", 1, `the test fails with `+firstSeed+`, after 1 seed:\s+leaked on node-1`, `replay: `+firstSeed, `!two modes differ`, `!may not repeat`)
	p.run(searchStuck, env+"WAY=deadlock", 1, `found a failure.*\s+probably deadlocked on node-1: .*audit.*\s+probably deadlocked`, `go test replays it from now on`)
	p.run(searchStuck+"/^[0-9a-f]+$", env+"WAY=deadlock", 1, `the saved plan fails, after 1 try`)
}

func TestPlanOfADeadlockIsSaved(t *testing.T) {
	p := newProject(t, searches)
	const env = "WHERE=node WAY=deadlock"
	p.run(searchStuck, env, 1, `deadlock: goroutines wait for each other's locks`, `go test replays it from now on`)
	p.run(searchStuck+"/^[0-9a-f]+$", env, 1, `the saved plan fails, after 1 try`)
	p.run(searchStuck+"/^[0-9a-f]+$", "WHERE=node WAY=held", 0, `!deadlocked`)
}

func TestHangInTheProcessOfTheTest(t *testing.T) {
	p := newProject(t, searches)
	const advice = `give that wait a deadline`
	waits := []string{
		`the test's process: simulation.\(\*ledger\).audit waits for a lock at stuck_test.go:\d+`,
		`the test's process: simulation.getStuck waits for a WaitGroup`, `!the test's process: simulation.Test`, `!` + advice,
	}
	p.run(ordinaryStuck, "WHERE=test WAY=hang", 1, waits...)
	p.run(searchStuck, "WHERE=test WAY=hang DIST_EXPLORE_SHRINK=0", 1, waits...)
	p.run(ordinaryStuck, "WHERE=test WAY=unwoken DIST_SEED=1", 1, `the test hangs`, `!`+advice)
	p.run(ordinaryStuck, "WHERE=test WAY=slow", 1, `simulation.drain\S+ waits to receive`, advice)
}
