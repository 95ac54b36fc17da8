//go:build linux && (amd64 || arm64)

package simulation

import (
	"testing"
	"time"
)

func TestPollingLetsTimePass(t *testing.T) {
	p := newProject(t, searches)
	p.run("TestPolls", "DIST_SEED=1", 0, `--- PASS: TestPolls/Since`, `!not covered`)
	p.run("TestHotLoops", "DIST_SEED=2 DIST_SIMULATE=twice", 0, `--- PASS`)
}

func TestTimersSendTheTime(t *testing.T) {
	newProject(t, searches).run("TestTimersSendTheTime", "DIST_SEED=1", 0, `--- PASS`)
}

func TestManyGoroutinesAreCheap(t *testing.T) {
	p := newProject(t, searches)
	p.run("TestTimersSendTheTime", "DIST_SEED=1", 0) // which builds the simulation
	cmd := p.command("TestCrowd", "DIST_SEED=1")
	if out, err := cmd.CombinedOutput(); err != nil || cmd.ProcessState.UserTime() > 15*time.Second {
		t.Errorf("%v, after %v of CPU time\n%s", err, cmd.ProcessState.UserTime(), out)
	}
}

func TestFakedFacilitiesAreNamed(t *testing.T) {
	p := newProject(t, searches)
	const asker = `asked for by the test at facilities_test.go:\d+`
	const onReal = `runs on real processes: a simulation fakes .*`
	for way, want := range map[string][]string{
		"allocations": {onReal + `the count of allocations, ` + asker, `!memory statistics`},
		"benchmark":   {onReal + `the results of benchmarks`},
		"measures":    {onReal, `memory statistics`, `the metrics`, `profiles`, `finalizers`, `the clearing of weak`, `CPU time`},
		"computes":    {onReal + `the time that computing takes`},
		"library":     {`!real processes`},
		"procs":       {`!real processes`},
	} {
		p.run("TestFacility", "DIST_SEED=1 DIST_STRICT=1 WAY="+way, 0, want...)
	}
	p.run("TestFacility", "DIST_SEED=1 WAY=collects", 2, onReal+`garbage collection`, `panic: not closed`) // only a real run shows it
	p.run("TestFacility", "DIST_SEED=1 WAY=profile", 1, `unsupported: a CPU profile`, `facilities_test.go:\d+`, `DIST_SIMULATE=off runs`)
	p.run("TestFacility", "DIST_SEED=1 WAY=fails", 1, `not simulated: the count of allocations, `+asker,
		`not simulated: memory statistics, asked for by the test at library.go`, `SetGCPercent, `+asker, `LockOSThread, `+asker, `GOMAXPROCS on the scheduler, `+asker)
}

func TestUnvaried(t *testing.T) {
	p := newProject(t, searches)
	const unvaried = `any other seed would give the same run`
	p.run("TestFacility", "NO_CLOCK=1 WAY=plain", 0, unvaried, `1 trial in`)
	p.run("TestFacility", "DIST_SEED=1 WAY=plain", 0, `of virtual time`, `!`+unvaried)
	for _, way := range []string{
		"goroutine", "parallel", "timer", "sleep", "clock", "rand", "crypto", "urandom", "maphash", "pool", "tempdir", "directory", "pipe",
		"node", "variable", "map", "sync.Map", "select",
	} {
		p.run("TestFacility", "NO_CLOCK=1 DIST_SEED=1 WAY="+way, 0, `of virtual time`, `!`+unvaried)
	}
}
