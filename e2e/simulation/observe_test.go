//go:build linux && (amd64 || arm64)

package simulation

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/failure/traffic"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/testenv/e2e"
)

var states = e2e.Tests("testdata/states")

func TestCorrectMembersPassTheirChecks(t *testing.T) {
	p := newProject(t, states)
	p.run("^Test(Processes|Embedded|SearchOf|Round|NodeThat|Torn)", "DIST_SIMULATE=all,twice DIST_STRICT=all", 0,
		`--- PASS: TestProcesses `, `--- PASS: TestSearchOfEmbedded `, `--- PASS: TestSearchOfProcesses `, `--- PASS: TestRoundIsOneInstant `,
		`--- PASS: TestRoundMayBeSlow `, `--- PASS: TestTornWriteIsCalledOne `, `a torn write`, `!not covered`, `!without a workload`)
	p.run("^Test(Processes|NodeThat)", "", 0, `--- (PASS|SKIP): TestProcesses `, `--- PASS: TestNodeThatIsDownIsNotAsked `)
}

func TestFlawsThatObservationsShow(t *testing.T) {
	p := newProject(t, states)
	for flaw, want := range map[string][]string{
		"at-the-end":              {`after 1 seed:\s+rounds_test.go:\d+: dist: value: "zero" does not hold: it is 7 at node-1:80`, `node-1…3: 7`},
		"only-before-a-fault":     {`"zero" does not hold`},
		"falls-apart":             {`"zero" does not hold for node-1…3, after \w+ without a disturbance`},
		"silent":                  {`node-2 has not answered for 50ms`, `node-2: not now`},
		"one-answers":             {`rounds_test.go:\d+: not checked: .* never ran with two nodes, .* \[check:zero\]`},
		"one-is-silent":           {`not checked: .*the node did not answer: not now.* \[check:zero on node-2\]`},
		"silent-after-a-fault":    {`not checked: .*the nodes did not answer.* \[check:zero after a fault\]`},
		"too-short-after-a-fault": {`not checked: .*no node stayed undisturbed for 3s.* \[check:zero after a fault\]`},
		"resumed":                 {`node-2: 0; then: it is back`},
		"too-short":               {`not checked: .* never ran, since no two nodes stayed connected and undisturbed for 1h`},
		"panic":                   {`the function of the observation panicked on node-\d: no server`},
		"other-failure":           {`raft, as last observed:\s+node-1…2: Terms={vote=4}\s+node-3: Terms={vote=4}; then: it is down`},
	} {
		p.run("^TestFlawed$", "DIST_SIMULATE=all DIST_EXPLORE_SHRINK=0 FLAW="+flaw, 1, want...)
	}
	p.run("^TestFlawedSearch$", "FLAW=late-check", 1, `not checked: .*add it before the call of Faults`)
}

func TestCrashOfTheTestsProcessFailsItsTrial(t *testing.T) {
	const test = "^TestClientCrashes$"
	p := newProject(t, states)
	for env, reason := range map[string]string{
		"FLAW=panic":                      `panic: a peer is gone`,
		"FLAW=exit":                       `exit status 1, after the line: .* a peer is gone`,
		"FLAW=fatal-error":                `fatal error: sync: unlock of unlocked mutex`,
		"FLAW=fatal-error IN=observation": `fatal error: sync: unlock of unlocked mutex`,
	} {
		failure := `the test's process crashed: ` + reason
		p.run(test, "DIST_EXPLORE_SHRINK=5m "+env, 1, failure, `rounds_test.go:\d+ \+0x`, `!sim/machine`, `!could not run`, `!diverged`)
		p.run(test, env, 1, `the saved plan fails, after 1 try`, failure)
		file := p.takePlan()
		if len(file.Steps) != 1 {
			t.Errorf("%s: the plan has the steps %v, want one kill", env, file.Steps)
		}
		file.Known = "the client needs its peer"
		p.putPlan("TestClientCrashes", file)
		p.run(test+"/plan", env, 0, `--- SKIP: TestClientCrashes/plan`)
		p.takePlan()
	}
}

// The members drop each other only during a fault, so a check after healing would pass.
func TestSearchChecksDuringFaults(t *testing.T) {
	p := newProject(t, states)
	const failure = `"they know each other" does not hold for node-\d\S+, after`
	out := p.run("^TestSearchOfEmbedded$", "FLAW=one-sender DIST_SEED=1 DIST_EXPLORE=5m DIST_EXPLORE_SHRINK=1m", 1, failure, `\b1 step\b`, `active fault: `)
	dir := artifactsOf(out)
	isNamed := func(m traffic.Message) bool { return m.Label == "Beat" && strings.HasPrefix(m.Name, "Beat n=") }
	if messages := traffic.Load(dir).Messages; !slices.ContainsFunc(messages, isNamed) {
		t.Errorf("none of the %d messages has a name", len(messages))
	}
	if log, _ := os.ReadFile(filepath.Join(dir, "merged.log")); !strings.Contains(string(log), "node-1] -- members: Members=[node-1") {
		t.Errorf("the merged log lacks the states:\n%s", log)
	}
	p.run("^TestSearchOfEmbedded$", "FLAW=one-sender", 1, `the saved plan fails, after 1 try`, failure)

	plan := p.plans()[0]
	text, _ := os.ReadFile(plan)
	if err := os.WriteFile(plan, []byte(strings.Replace(string(text), "{", `{"known": "one sender",`, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	p.run("^TestSearchOfEmbedded$", "FLAW=one-sender", 0, `known`, `!diverged from the saved run`)
}

func TestTrialEndsAtItsFailure(t *testing.T) {
	p := newProject(t, states)
	p.run("^TestFailureEndsTheSteps$", "FLAW=any-kill", 1, `"all are up" does not hold`)
	if steps := p.takePlan().Steps; len(steps) > 2 { // the first episode kills twice at once
		t.Errorf("the plan has steps from after the failure: %v", steps)
	}
}

func TestOperationsAreFollowedThroughRunAndSend(t *testing.T) {
	out := newProject(t, states).run("^TestOperationsThrough", "FLAW=on-purpose DIST_EXPLORE_SHRINK=0", 1, `on purpose`, `!not repeat`)
	messages := traffic.Load(artifactsOf(out)).Messages
	isWrong := func(m traffic.Message) bool {
		return !m.HasOperation() || m.Label != traffic.Dial && point.RequestOf(m.Label) != strconv.Itoa(m.Op.Client)
	}
	if i := slices.IndexFunc(messages, isWrong); i >= 0 {
		t.Errorf("%v belongs to %+v", &messages[i], messages[i].Op)
	} else if len(messages) < 30 {
		t.Errorf("the record has only %d messages", len(messages))
	}
}
