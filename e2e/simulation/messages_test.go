//go:build linux && (amd64 || arm64)

package simulation

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/faultplan"
)

// give saves a plan for a test, as its subtest "given".
func (p project) give(test string, steps ...faultplan.Step) {
	p.t.Helper()
	file := faultplan.File{Plan: faultplan.Plan{Seed: 1, Steps: steps}}
	if err := file.Write(filepath.Join(p.dir, "testdata/dist", test, "given.json")); err != nil {
		p.t.Fatal(err)
	}
}

func TestRequestArrivesAfterItsRetry(t *testing.T) {
	p := newProject(t, searches)
	const sentence = `POST /install/… from ctl to store arrives \S+ late`
	// On a busy machine, the default budget for shrinking ends with two steps left.
	p.run("TestLateInstall", search+"DIST_EXPLORE_SHRINK=10m", 1,
		`an old version was installed`, `1 step, shrunk`, sentence, `message points: \d of 8 hit`, `!hunter`, `!hits:.*(kill|power-off|cut)`)
	p.run("TestLateInstall/^[0-9a-f]+$", "FIXED=1", 0, `late-message [1-9]`)
	plan := p.takePlan()
	if text := string(plan.Format()); strings.Contains(text, "hunter") {
		t.Errorf("the plan has a value:\n%s", text)
	}

	step := plan.Steps[0]
	step.Args = fault.Args{Message: step.Args.Message, Delay: 5 * time.Second} // a busy machine needs that margin
	p.give("TestLateInstall", step)
	p.run("TestLateInstall/given", "DIST_SIMULATE=off", 1, `an old version was installed`, sentence, `!simulated`)
}

func TestEventOfAWatchIsLate(t *testing.T) {
	p := newProject(t, searches)
	for _, way := range []string{"http1", "http2"} {
		p.run("TestLateEvent", search+"WAY="+way, 1, `gone back to an older version`, `later message of GET /watch from store to cache arrives \S+ late`)
	}
}

func TestRenamedMessageFailsItsPlan(t *testing.T) {
	p := newProject(t, searches)
	all := []faultplan.Target{faultplan.All}
	p.give("TestLateInstall",
		faultplan.Step{Kind: fault.Pause, Nodes: all},
		faultplan.Step{Kind: fault.LostMessage, Nodes: all, Args: fault.Args{Message: "POST /heart from ctl to store"}})
	p.run("TestLateInstall/given", "", 1, `not checked: .*step 2.*nearest message was "POST /heartbeat from ctl to store"`)
}

func TestNamedFaultOfMessagesGetsATrial(t *testing.T) {
	p := newProject(t, searches)
	p.run("TestLateInstall", "FIXED=1 DIST_SEED=1", 0, `--- PASS: TestLateInstall `, ` 1 trial, `, `!hits:.*-message`)
	p.run("TestLateInstall", "FIXED=1 DIST_SEED=1 ONLY=reset,late-message", 0, `--- PASS: TestLateInstall `, `hits: late-message \d+, reset`)
}

func TestOnlyLeavesMessagesAlone(t *testing.T) {
	newProject(t, searches).run("TestLateInstall", fmt.Sprint("ONLY=reset DIST_SEED=", faultplan.Messages.Seed(1)), 0, `hits:.*reset`, `!-message`)
}

func TestStepsKeepTheBytesOfConnections(t *testing.T) {
	p := newProject(t, searches)
	for seed, mode := range []string{"twice", "on", "on", "off"} {
		env := fmt.Sprintf("DIST_SIMULATE=%s DIST_SEED=%d", mode, faultplan.Messages.Seed(uint64(seed)))
		p.run("TestBytesStay", env, 0, `-message [1-9]`)
	}

	// A drawn trial on real processes has few steps. These two hit many writes, at random.
	all := []faultplan.Target{faultplan.All}
	args := fault.Args{Message: "*", Jitter: 50 * time.Millisecond, Window: 2 * time.Second, Fraction: 0.3}
	p.give("TestBytesStay",
		faultplan.Step{Kind: fault.LateMessage, Nodes: all, Args: args},
		faultplan.Step{At: faultplan.Duration(time.Second), Kind: fault.LostMessage, Nodes: all, Args: args})
	p.run("TestBytesStay/given", "DIST_SIMULATE=off", 0, `late-message [1-9]`, `lost-message [1-9]`)
}

func TestDatagramsStray(t *testing.T) {
	p := newProject(t, searches)
	all := []faultplan.Target{faultplan.All}
	for _, kind := range []string{fault.ReorderDatagrams, fault.DuplicateDatagrams} {
		args := fault.Args{Fraction: 0.5, Delay: 200 * time.Millisecond}
		p.give("TestStrayDatagrams", faultplan.Step{Kind: kind, Nodes: all, Peers: all, Args: args, For: faultplan.Duration(time.Second)})
		for _, mode := range []string{"on", "off"} {
			p.run("TestStrayDatagrams/given", "ONLY="+kind+" DIST_SIMULATE="+mode, 0, kind+` [1-9]`)
		}
	}
}
