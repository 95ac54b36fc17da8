package e2e_test

import (
	"os"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"
)

// TestLifecycle checks which exits and late failures fail a test, and what lasts through restarts.
func TestLifecycle(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for _, test := range []struct {
		run, needs, env string
		status          int
		want            []string
	}{
		{"Excuses", "disk", "DIST_CLUSTER_REUSE=never", 1, []string{
			`PASS: \S+/full,write,heal,crash `, `PASS: \S+/full,write,stop `, `PASS: \S+/full,kill,restart,write,crash `,
			`FAIL: \S+/crash,full `, `FAIL: \S+/full,crash `, `FAIL: \S+/slow,write,crash `, `FAIL: \S+/full,write,kill,restart,crash `,
			`exited after its disk had failed, which is tolerated`, `(?s)(DIST-NODE-EXIT-UNNOTICED\].*){4}`}},
		{"CrashAtRelease", "", "DIST_CLUSTER_REUSE=never", 1, []string{`cannot stop node-1: .*segmentation fault`}},
		{"CrashAtRelease", "", "", 1, []string{`node-1 of cluster \S+ crashed when it was stopped`, `cannot stop node-1: .*segmentation fault`}},
		{"FailsLater", "", "", 1, failedLater},
		{"FailsLater", "", "DIST_CLUSTER_REUSE=always", 1, failedLater},
		{"Successor", "", "", 0, nil},
		{"Successor", "pods", "", 0, nil},
		{"StartSettings", "", "", 0, nil},
		{"StartAlone", "", "", 0, []string{`no node started`}},
		{"StartRefused", "", "", 1, []string{`DIST-NODE-EXIT-UNNOTICED`, `no such flag`}},
		{"StartCutOff", "", `DIST_ACCEPT_GAPS=["idle"]`, 0, nil},
		{"StartLosesNoFlag", "", "", 0, nil},
		{"RestartAsLosesNoFlag", "", "", 0, nil},
		{"ExitOnSignal", "", "", 1, []string{`the test had sent it SIGTERM`}},
		{"StartTogether", "", "", 0, nil},
		{"MoveRendersFiles", "", "", 0, nil},
		{"Seeded", "disk", "", 0, nil},
		{"Access(Program|Binary|Late|Forgotten)", "", "", 0, []string{`PASS: TestAccessLate`}},
		{"Access(Program|Binary|Late|Forgotten)", "pods", "", 0, []string{`PASS: TestAccessLate`}},
		{"AccessOnDisk", "disk", "", 0, []string{`PASS: TestAccessOnDisk`}},
		{"AccessInNamespace", "namespaces", "DIST_NETWORK_FAULTS=namespaces", 0, []string{`network faults by namespaces`}},
		{"Daemon", "", "", 0, nil},
		{"Daemon", "pods", "", 0, nil},
		{"Daemon", "namespaces", "DIST_NETWORK_FAULTS=namespaces", 0, []string{`network faults by namespaces`}},
		{"DaemonOnDisk", "disk", "", 0, nil},
	} {
		t.Run(strings.TrimSpace(test.run+" "+test.needs), func(t *testing.T) {
			t.Parallel()
			r := e2e.NewRun(t, e2e.Programs, test.env, "-test.run=^Test"+test.run+"$", "-test.v")
			switch test.needs {
			case "pods":
				inPods(t, r)
			case "namespaces":
				needNamespaces(t)
			case "disk":
				needNamespaces(t)
				fuse, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
				if err != nil {
					t.Skipf("disks need FUSE: %v", err)
				}
				fuse.Close()
			}
			r.Check(t, test.status, append(test.want, `--- (PASS|FAIL): Test`+test.run)...)
		})
	}
}

var failedLater = []string{
	`FAIL: \S+/cleanup `, `FAIL: \S+/fatal `, `FAIL: \S+/background `, `PASS: \S+/never `,
	`node-1: \S+ from a cleanup`, `node-1: \S+ the next cleanup runs`, `node-1: \S+ from a goroutine`, `!DIST-NODE`,
}
