//go:build linux && (amd64 || arm64)

package suites

// This file tests the processes that run many trials.

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/server"
	"github.com/distkit/dist/internal/sim/simbuild"
)

var restoredSeeds = flag.Int("seeds", 24, "how many seeds of each test are compared between a restored process and a new one")

func TestRestoredProcessIsLikeANewOne(t *testing.T) { compareRestored(t) }

func TestRestoredProcessIsLikeANewOneUnderTheDetector(t *testing.T) {
	if !*runsDetectorTests || runtime.GOARCH != "amd64" {
		t.Skip("it needs the flag -detector, and amd64")
	}
	compareRestored(t, "-race")
}

func compareRestored(t *testing.T, buildFlags ...string) {
	p := newModule(t, "restored").buildSuite(simbuild.Suite{Patterns: []string{"."}}, nil, buildFlags...)["restored"]
	compareTests(t, p, p.Tests, func(name string) bool { return name == "TestEnds" || name == "TestRace" && buildFlags != nil })
}

func TestRestoredProcessIsLikeANewOneWithNodes(t *testing.T) {
	p := newTable(t).buildSuite(simbuild.Suite{Patterns: []string{"."}}, nil)["table"]
	compareTests(t, p, []string{"TestOrderProcess", "TestSplitProcess", "TestOrderEmbedded", "TestSplitEmbedded"}, func(string) bool { return true })
}

// compareTests runs each seed of some tests in a new process and in a restored one.
func compareTests(t *testing.T, p *sim.Package, tests []string, mayFail func(test string) bool) {
	servers := server.NewPool(2)
	defer servers.Close()
	for _, name := range tests {
		simulator := p.Simulator(sim.Test{
			ID: scope.ID{Name: name, Path: name, Top: name}, Launch: sim.Launch{Dir: p.Dir, Args: sim.Selection{}.Args(name)},
			Date: time.Unix(2e9, 0), Servers: servers, Config: new(config.Config), IsEmbedded: strings.HasSuffix(name, "Embedded"),
		})
		outcomes, restored := make(map[string]bool), 0
		for n := range *restoredSeeds {
			seed := sim.WithStreams(uint64(n))
			if n%2 == 1 {
				seed = sim.SharedSeed(uint64(n/200), n%200)
			}
			spec := sim.SpecOf(seed, nil, nil)
			anew, err := simulator.RunTests(t.Context(), spec)
			if err != nil {
				t.Fatal(err)
			}
			spec.MayRestore = true
			again, err := simulator.RunTests(t.Context(), spec)
			if err != nil {
				t.Fatal(err)
			}
			if got, want := outcomeOf(again), outcomeOf(anew); got != want {
				t.Fatalf("%s with the seed %d: a restored process has\n%s\nbut a new one has\n%s", name, seed, got, want)
			}
			// The runtime's own goroutines allocate a little whenever the real process is preempted.
			if got, want := again.Efforts.Tests.Work, anew.Efforts.Tests.Work; (got - want).Abs() > 20*time.Microsecond+want/100 {
				t.Fatalf("%s with the seed %d: a restored process has worked for %v, but a new one for %v", name, seed, got, want)
			}
			if outcomes[outcomeOf(anew)] = true; again.Service.IsRestored() {
				restored++
			}
			if anew.Unsupported != nil || anew.Failures != nil && !mayFail(name) {
				t.Fatalf("%s with the seed %d: %s", name, seed, outcomeOf(anew))
			}
		}
		if restored < *restoredSeeds || len(outcomes) < *restoredSeeds {
			t.Errorf("%s: of %d trials, %d were restored, and %d differ", name, *restoredSeeds, restored, len(outcomes))
		}
	}
}

// outcomeOf returns all of a run that has to repeat.
func outcomeOf(run trial.Result) string {
	text := fmt.Sprintf("fingerprint %s, length %v, stop %v\n", run.Simulation.Fingerprint, run.Simulation.Length, run.Unsupported)
	for _, f := range run.Failures {
		text += fmt.Sprintln(f.Test, f.Origin(), f.Gist())
	}
	if run.Failures != nil { // whose stacks have addresses
		return text
	}
	for log := range run.Transcript.All() {
		for _, a := range log.Acts {
			text += a.Line
		}
	}
	return text
}

func TestLimitInARestoredProcess(t *testing.T) {
	newModule(t, "restored").runJSON("", "-real=false -count=100 -p=1 ./spins", 0).expect("TestSpins", "skip, real Go", `a goroutine is spinning`)
}

func TestFlakesBehindASharedSetUp(t *testing.T) {
	s := newModule(t, "restored")
	r := s.runJSON("", "-real=false -count=2000 ./shared", 1)
	for test, place := range map[string]string{"TestRarely": "test", "TestBySetUp": "set-up"} {
		needs := `it needs certain random numbers at ` + s.placeOf("shared/shared_test.go", place)
		r.expect(test, fateRed, needs, `-seed=(3[6-9]|8[1-4])\d{14} `)
		s.run(r.replayOf(test), 1, needs)
	}
}

func TestServersDieWithTheCommand(t *testing.T) {
	s := newModule(t, "restored")
	cmd := s.command(`"$DISTKIT" simulate -real=false -for=1h -p=2 -run='Variables|Server'`)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	defer cmd.Process.Kill()
	dist.Eventually(t, 15*time.Minute, func(t testing.TB) { // it may have to build first
		if n := len(processesBelow(s.temp)); n < 4 {
			t.Errorf("there are only %d servers and workers", n)
		}
	})
	cmd.Process.Kill()
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if left := processesBelow(s.temp); len(left) > 0 {
			t.Errorf("%q still run", left)
		}
	})
}

// processesBelow returns the simulated test binaries that run from some directory.
func processesBelow(dir string) []string {
	names, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	return slices.DeleteFunc(names, func(name string) bool {
		line, _ := os.ReadFile(name)
		return !bytes.HasPrefix(line, []byte(dir)) || !bytes.HasSuffix(line, []byte(".test\x00"))
	})
}
