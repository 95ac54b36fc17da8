// Package gauntlet crosses small systems, correct and buggy, with bad conditions. A bug that has struck
// must never lead to a silent pass, and a correct system must never be accused.
package gauntlet

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/internal/testenv"
)

func init() { testenv.SetParallel(8) } // cells mostly wait

var (
	whole    = flag.Bool("whole", false, "run every cell, with real searches and real overload")
	simulate = flag.Bool("simulate", false, "expect the same verdicts from simulated trials")
)

// needExtended is [testenv.NeedExtended], except that -whole also selects the test.
func needExtended(t *testing.T) {
	t.Helper()
	if !*whole {
		testenv.NeedExtended(t)
	}
}

const (
	smallDisk = 8 << 20 // bytes
	kill      = `{"kind": "kill", "nodes": ["node-1"]}`
)

// starve runs a command on one processor, beside four loops that use up all of it.
const starve = `cpu=$(taskset -pc $$ | sed 's/.*[ ,-]//'); taskset -pc $cpu $$ >/dev/null
for i in 1 2 3 4; do (while kill -0 $$ 2>/dev/null; do :; done) >/dev/null 2>&1 & done
exec "$@"`

func (c *cell) subject() string {
	if c.Moment == "outage" {
		return "TestServiceSubject"
	}
	return "TestSubject"
}

// canSimulate reports whether a cell is a search that needs no command, no real load or disk, and no marker of an earlier trial.
func (c *cell) canSimulate() bool {
	isReal := c.Program != "" || c.Load != 0 && c.Load != load.Calm || c.Condition == "full disk" || c.Condition == "near -timeout"
	return (c.Search || c.Moment != "") && !c.Rare && !isReal
}

// struck reports whether the cell's bug has struck, or its server has ended. Markers do not leave a simulation, where both must happen.
func (c *cell) struck() bool {
	if *simulate {
		return c.Bug != "" || c.Moment != ""
	}
	return exists(filepath.Join(c.Dir, "struck"))
}

// run returns the output of a cell's test, and whether it has passed.
func (c *cell) run(t *testing.T) (out string, passed bool) {
	if *simulate && !c.canSimulate() {
		t.Skip("this cell needs real processes")
	}
	c.Dir = t.TempDir()
	self, _ := os.Executable()
	argv := []string{self, "-test.v", "-test.run=^" + c.subject() + "$", "-test.timeout=10m"}
	env := []string{"DIST_CONFIG=/dev/null", "DIST_ARTIFACTS_KEEP=never", "DIST_SEED=", "DIST_EXPLORE=3s", "DIST_EXPLORE_SHRINK=0", "DIST_EXPLORE_PARALLEL=2", "GORACE=atexit_sleep_ms=0"}
	files, tries := make(fstest.MapFS), 3
	add := func(name, format string, args ...any) {
		files[name] = &fstest.MapFile{Data: fmt.Appendf(nil, format, args...)}
	}
	if c.Moment == "outage" {
		tries = 1
	} else if c.Moment != "" {
		c.Plan, tries = mortalPlan, 1
		add("distributed.toml", programs, self)
		add("go.mod", "module example.com/mortal")
		add("broken/main.go", "package main; func main() { missing() }")
		env = append(env, "DIST_CONFIG="+filepath.Join(c.Dir, "distributed.toml"), "GOWORK=off")
	}
	if *simulate {
		delete(files, "go.mod")
		inModule, _ := filepath.Abs("../../distributed.toml") // it has the defaults
		env = append(env, "DIST_SIMULATE=on", "DIST_CONFIG="+inModule, "GOWORK=")
	}
	if c.Plan != "" {
		add("testdata/dist/"+c.subject()+"/plan.json", `{"version": 2, "signature": "its own", "seed": 1, "tries": %d, "steps": [%s]}`, tries, c.Plan)
		argv = append(argv, "-test.skip=/search")
		env = append(env, `DIST_ACCEPT_GAPS=["plan:plan, step 1", "plan:plan, step 2"]`) // an excused step has no effect
		env = append(env, "GOMAXPROCS=1")                                                // a replay does little but start processes, which is then cheaper
	}
	if c.Condition == "known failure" {
		add("testdata/dist/TestSubject/known.json", `{"version": 2, "known": "why", "signature": "accepted", "seed": 1, "steps": []}`)
		argv = append(argv, "-test.skip=/search|/known") // its replay would use up what is rare
	}
	if err := os.CopyFS(c.Dir, files); err != nil {
		t.Fatal(err)
	}
	switch c.Condition {
	case "near -timeout":
		argv, env = append(argv, "-test.timeout=20s"), append(env, "DIST_EXPLORE=1h")
		if c.Load != 0 { // a cell of TestExcuses needs whole trials, and one may restart its node a dozen times
			argv = append(argv, "-test.timeout=90s")
		}
	case "failing action":
		env = append(env, "DIST_EXPLORE=1ms")
	case "starved":
		argv = append([]string{"sh", "-c", starve, "sh"}, argv...)
	case "full disk":
		mount := []string{"unshare", "-rm", "sh", "-c", fmt.Sprintf(`mount -t tmpfs -o size=%d none "$0" && TMPDIR=$0 exec "$@"`, smallDisk), t.TempDir()}
		if err := exec.Command(mount[0], append(mount[1:], "true")...).Run(); err != nil {
			t.Skipf("cannot mount a small disk: %v", err)
		}
		argv = append(mount, argv...)
	}
	text, _ := json.Marshal(c)
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir, cmd.Env = c.Dir, slices.Concat(os.Environ(), env, []string{envCell + "=" + string(text)})
	all, err := cmd.CombinedOutput()
	if strings.Contains(string(all), "cannot be executed") {
		t.Skipf("this machine lacks a kind of fault:\n%s", all)
	}
	return string(all), err == nil && strings.Contains(string(all), "--- PASS: "+c.subject()+" ")
}

var accusation = regexp.MustCompile(`workload: invalid|found a failure|the saved plan fails`)

func TestGauntlet(t *testing.T) {
	needExtended(t)
	t.Parallel()
	var cells []cell
	for _, condition := range []string{"", "slow election", "standby", "unwrapped errors", "starved", "near -timeout", "full disk"} {
		for _, system := range []string{"", "lose", "stale", "deadlock", "crash", "rare lose", "rare stale", "rare deadlock", "rare crash"} {
			for _, workload := range []string{"register", "set", "append", "queue", "stream", "lock", "custom", "history"} {
				bug, rare := strings.CutPrefix(system, "rare ")
				c := cell{Bug: bug, Rare: rare, Condition: condition, Workload: workload}
				if bug != "" && condition != "near -timeout" || condition == "full disk" { // these would wait in vain
					c.Liveness = 2 * election
				}
				if !rare && workload != "history" { // by hand there is only one restart, and a history has no liveness
					cells = append(cells, c)
				}
				c.Search = true
				cells = append(cells, c)
			}
		}
	}
	for i, c := range cells {
		if !*whole {
			// This stride meets each condition, bug and workload.
			if i%45 != 0 || c.Condition == "starved" || c.Condition == "near -timeout" {
				continue
			}
			if c.Plan = kill; c.Liveness > 0 {
				c.Load = load.Calm // or other tests would make it slow
			}
		}
		if *simulate && c.Bug != "" {
			c.Plan = kill
		}
		t.Run(fmt.Sprintf("%s,bug=%s,rare=%t,%s,search=%t", c.Condition, c.Bug, c.Rare, c.Workload, c.Search), func(t *testing.T) {
			t.Parallel()
			out, passed := c.run(t)
			struck := c.struck()
			fair := !slices.Contains([]string{"starved", "near -timeout", "full disk"}, c.Condition) && !strings.Contains(out, "overloaded")
			switch {
			case passed && c.Condition == "full disk" && c.Search:
				t.Errorf("the search passes, although no node could have logged a crash:\n%s", out)
			case struck && passed && (fair || !strings.Contains(out, "excused: ")):
				t.Errorf("the bug has struck, and the test passes:\n%s", out)
			case !struck && (c.Bug == "" || c.Load == 0) && accusation.MatchString(out):
				t.Errorf("a system that has done nothing wrong is accused:\n%s", out)
			case fair && c.Bug == "" && !passed:
				t.Errorf("a correct system fails:\n%s", out)
			case c.Condition == "standby" && c.Search && c.Plan == "" && c.Bug != "" && !exists(filepath.Join(c.Dir, "restarted")):
				t.Skip("this short search has only killed the standby")
			case fair && c.Bug != "" && !struck && passed:
				t.Errorf("the bug has not struck:\n%s", out)
			}
		})
	}
}

// Each excuse has a cell that passes only with it, and one that is alike, and has to fail.
func TestExcuses(t *testing.T) {
	needExtended(t)
	t.Parallel()
	const (
		failingDisk = `{"kind": "disk-fail", "nodes": ["node-1"], "args": {"errno": 5, "writes": true}, "for": "200ms"}`
		damage      = `{"kind": "flip-bits", "nodes": ["node-1"], "args": {"bits": 64, "files": "log"}, "on": {"answers": 10}}`
		overlap     = `{"kind": "action", "action": "linger", "nodes": ["node-1"]}, {"then": true, "on": {"answers": 10}, "kind": "kill", "nodes": ["node-1"]}`
		lateKill    = `{"kind": "kill", "nodes": ["node-1"], "on": {"answers": 20}}`
		clockStep   = `{"kind": "clock-step", "nodes": ["node-1"], "args": {"step": 3600000000000}, "on": {"answers": 5}, "until": {"answers": 10}}`
		noTarget    = `{"kind": "kill", "nodes": ["not node-1"]}`
		action      = `{"kind": "action", "action": "compact", "nodes": ["node-1"]}`
	)
	damaged, intact := cell{Plan: damage, Liveness: election, Load: load.Calm}, cell{Bug: "deadlock", Liveness: election, Load: load.Calm}
	lostAnswer := cell{Condition: "lost answer", Workload: "queue", Load: load.Calm}
	if *whole { // the drain then waits four times as long, and must come to the same verdicts
		lostAnswer.Load = load.Starved
	}
	ends := func(moment, way string) cell { return cell{Moment: moment, Way: way, Program: asProgram} }
	cells := map[*excuse.Excuse]struct{ needs, mustFail cell }{
		excuse.Starved:           {cell{Condition: "timeout", Rare: true, Load: load.Starved}, cell{Condition: "timeout", Rare: true, Load: load.Calm}},
		excuse.Unrepeated:        {cell{Condition: "timeout", Rare: true, Load: load.Unmeasured}, cell{Condition: "timeout", Load: load.Unmeasured}},
		excuse.Accident:          {cell{Condition: "port taken", Rare: true}, cell{Condition: "port taken", Bug: "lose", Rare: true}},
		excuse.Undecided:         {cell{Condition: "empty history", Rare: true}, cell{Condition: "empty history"}},
		excuse.Known:             {cell{Condition: "known failure", Rare: true}, cell{Condition: "known failure", Bug: "lose", Rare: true}},
		excuse.CutOff:            {cell{Condition: "near -timeout", Rare: true, Load: load.Starved}, cell{Condition: "near -timeout", Bug: "deadlock", Rare: true, Liveness: time.Hour, Load: load.Calm}},
		excuse.DiskExit:          {cell{Plan: failingDisk}, cell{Bug: "crash"}},
		excuse.ExpectedExit:      {ends("ExpectExit", "status 0"), ends("ExpectExit", "panic")},
		excuse.Finished:          {cell{Moment: "job", Way: "0", Program: "job"}, cell{Moment: "job", Way: "1", Program: "job"}},
		excuse.UncleanStop:       {ends("stop", "fatal"), ends("stop", "panic")},
		excuse.RetriedStart:      {ends("start", "port in use"), ends("start", "fatal")},
		excuse.Deprived:          {cell{Moment: "outage", Way: "fatal", Plan: killDatabase}, cell{Moment: "outage", Way: "runtime error", Plan: killDatabase}},
		excuse.StartInAction:     {ends("upgrade", "fatal"), ends("upgrade", "panic")},
		excuse.DamagedMajority:   {damaged, intact},
		excuse.SilentNode:        {cell{Condition: "silent node", Plan: lateKill}, cell{Condition: "silent node", Bug: "deadlock", Liveness: election, Load: load.Calm}},
		excuse.UnprovenRecovery:  {cell{Workload: "history", Condition: "one write", Plan: damage, Liveness: election}, cell{Workload: "history", Bug: "deadlock", Liveness: election, Load: load.Calm}},
		excuse.DamagedNode:       {damaged, cell{Condition: "never starts"}},
		excuse.StartDuringFaults: {cell{Condition: "fails to start once", Plan: overlap}, cell{Condition: "fails to start once"}},
		excuse.ActionError:       {cell{Condition: "failing action", Plan: action + "," + kill}, cell{Condition: "failing action", Plan: action}},
		excuse.UnansweredDequeue: {lostAnswer, cell{Condition: "lost answer", Workload: "queue", Bug: "lose", Rare: true, Load: lostAnswer.Load}},
		excuse.SkewedLease:       {cell{Workload: "lock", Plan: clockStep}, cell{Workload: "lock", Bug: "lose", Plan: clockStep + "," + kill, Liveness: election, Load: load.Calm}},
		excuse.Missed:            {cell{Plan: noTarget + "," + kill}, cell{Plan: noTarget}},
	}
	for _, e := range excuse.Table {
		pair, ok := cells[e]
		if !ok {
			t.Errorf("the excuse %q has no cells", e.Name)
			continue
		}
		for name, c := range map[string]cell{"needed": pair.needs, "refused": pair.mustFail} {
			t.Run(e.Name+"/"+name, func(t *testing.T) {
				t.Parallel()
				if c.Search = true; c.Condition != "near -timeout" {
					c.Plan = cmp.Or(c.Plan, kill)
				} else if !*whole {
					t.Skip("it takes 90 s: pass -whole")
				}
				out, passed := c.run(t)
				if name == "needed" && (!passed || !strings.Contains(out, e.Outcome)) || name == "refused" && (passed || !strings.Contains(out, "--- FAIL: "+c.subject()+"/")) {
					t.Errorf("passed: %t\n%s", passed, out)
				}
			})
		}
	}
}
