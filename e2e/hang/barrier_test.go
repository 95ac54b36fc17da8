package hang_test

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/distkit/dist/internal/testenv"
)

// A subject is a test of subjects_test.go, with its exit status and patterns for its output. A pattern after "!" must not match.
type subject struct {
	name   string
	status int
	want   []string
}

const (
	deadlock = `dist: deadlock: `
	allUp    = `barrier "all-up": node-1 is there, node-2 is missing\n +node-2: `
)

var deadlocked = []subject{
	{"TestWrongBarrier", 1, []string{
		deadlock, `barrier "all-up": node-1, node-2 are there, node-3 is missing\n +node-3: it is waiting at barrier "done"`,
		`barrier "done": node-3 is there, node-1, node-2 are missing`, `node-1, node-2: blocked at subjects_test.go:\d+`,
	}},
	{"TestWrongAssertion", 1, []string{`node-2: subjects_test.go:\d+: the replica is empty`, allUp + `it is waiting at barrier "done"`, "!" + deadlock}},
	{"TestWrongName", 1, []string{deadlock, `barrier "allup": nobody is there.*did you mean "all-up"`, `node-1, node-2: no function is running`}},
	{"TestWrongJoin", 1, []string{deadlock, `the test: it has not called Cluster.Barrier`, `the test: blocked at subjects_test.go:\d+`}},
	{"TestWrongSeparateCalls", 1, []string{allUp + `its function failed: no quorum`}},
	{"TestWrongChannel", 1, []string{deadlock, allUp + `its function failed: no quorum`}},
	{"TestWrongGroup", 1, []string{deadlock, `group worker, barrier "all-up"`, `group worker, barrier "done"`}},
	{"TestWrongServe", 1, []string{deadlock, allUp + `it is waiting at barrier "done"`}},
	{"TestWrongAfterFaults", 1, []string{deadlock, `node-2: no function is running on it\n +node-3: paused by the test`}},
	{"TestWrongInParallel", 1, []string{`(?s)(` + deadlock + `.*){3}`}},
	{"TestWrongTrial", 1, []string{`found a failure`, deadlock, allUp, `the test: blocked at subjects_test.go:\d+`}},
}

var correct = []subject{
	{name: "TestRightSleepingTest"},
	{name: "TestRightTimer"},
	{name: "TestRightTimerChannel"},
	{name: "TestRightBackground"},
	{name: "TestRightDeadline"},
	{name: "TestRightSubtests"},
}

var hanging = []subject{
	{"TestHangs", 2, []string{
		`dist: TestHangs has failed; its log so far:\n(.*\n)* +node-3: subjects_test.go:\d+: the replica is empty`,
		`the log of TestHangs/sub so far:\n.*said by the subtest`, `\| printed by the node`,
		`still running after 10s: .*\n +barrier "all-up"`, `!start it with Serve`,
		`(?s)before -timeout expires.*node-1 \(pid \d+\) has exited.*call hang_test.meet on node-2 has not returned` +
			`.*barrier "all-up": node-2 is there, node-3 is missing.*barrier "done".*active fault: cut node-2 → node-3.*panic: test timed out`,
	}},
	{"TestHangsOutsideCalls", 2, []string{`still waiting after 10s:\n +barrier "all-up": nobody is there`, `!(?s)OutsideCalls: barriers.*OutsideCalls: barriers`}},
	{"TestHangsInTrial", 1, []string{`barrier "all-up": node-1 is there`, `active fault: node-2 paused`, `node-3 is not running`, `waits for a barrier at`}},
}

// Barriers that can never open fail the test, those that can are left alone, and a hang names them.
func TestBarriers(t *testing.T) {
	testenv.NeedExtended(t) // it waits for timeouts

	// The subjects mostly sleep, so they start now, and overlap with the package's other tests.
	queues := [][]subject{deadlocked, correct}
	for _, s := range hanging {
		queues = append(queues, []subject{s})
	}
	var wg sync.WaitGroup
	for _, queue := range queues {
		wg.Go(func() {
			for _, s := range queue {
				s.check(t)
			}
		})
	}
	t.Parallel()
	wg.Wait()
}

func (s subject) check(t *testing.T) {
	timeout := "1m"
	if s.status == 2 { // dist reports in the last tenth of the time, which has to be enough on a busy machine
		timeout = "20s"
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+s.name+"$", "-test.timeout="+timeout)
	cmd.Env = append(os.Environ(), subjectVar+"=1", "DIST_ARTIFACTS_KEEP=never", "DIST_EXPLORE_SHRINK=0")
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != s.status {
		t.Errorf("%s: got %v, want exit status %d:\n%s", s.name, err, s.status, out)
		return
	}
	for _, want := range s.want {
		pattern, isForbidden := strings.CutPrefix(want, "!")
		if regexp.MustCompile(pattern).Match(out) == isForbidden {
			t.Errorf("%s: the output does not satisfy %s:\n%s", s.name, want, out)
		}
	}
}
