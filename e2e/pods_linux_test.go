package e2e_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"
	"github.com/distkit/dist/internal/testenv/podstory"
)

// inPods makes the nodes of a run start in pods.
func inPods(t *testing.T, r *e2e.Run) *e2e.Run {
	t.Helper()
	needNamespaces(t)
	if _, err := exec.LookPath("ip"); err != nil {
		t.Skipf("the pods of this test need ip, of iproute2: %v", err)
	}
	path, err := e2e.Pods.Path()
	if err != nil {
		t.Fatal(err)
	}
	r.Cmd.Env = append(r.Cmd.Env, "DIST_CLUSTER_ENGINE=kubernetes", "DIST_ENGINE_KUBERNETES="+path)
	return r
}

// TestPods runs unmodified tests with their nodes in pods.
func TestPods(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for _, test := range []struct {
		name string
		of   *e2e.Binary
		env  string
		run  string
		want []string
	}{
		{"nodes of the test binary", e2e.Suite, "", "Three|Two|NodeLeavesAndIsMissed|Methods|Datagrams", []string{`dist.backend kubernetes`, `PASS: TestThree`, `!pid`}},
		{"programs", e2e.Programs, "", "Call|Args|Again|Prepared1|UpgradeTakenBack|Mixed|Waits", []string{`PASS: TestPrepared1`, `PASS: TestMixed`}},
		{"faults of networks", e2e.Programs, "", "Network(Cut|OneWay|Reset|Sever|Data)|Datagrams", []string{`PASS: TestNetworkCut`, `PASS: TestDatagrams`}},
		{"several nodes in a pod", e2e.Programs, "DIST_KUBERNETES_PODS=2", "Network(Cut|Reset)", []string{`PASS: TestNetworkCut`}},
		{"Replace", e2e.Tests("e2e/damage"), "", "Replace", []string{`PASS: TestReplace`}},
		{"Serve", e2e.Tests("e2e/serve"), "", "Restarts.*|Lifetime|Try", []string{`dist.backend kubernetes`, `PASS: TestRestarts/schedule`, `PASS: TestRestartsBySearch`}},
		{"failpoints", e2e.Programs, "", "Failpoint(s|Schedule|Left)", []string{`PASS: TestFailpoints`}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			inPods(t, e2e.NewRun(t, test.of, test.env, "-test.run=^Test("+test.run+")$", "-test.v")).Check(t, 0, test.want...)
		})
	}
}

// TestPodsEnd checks that nothing keeps running in pods after the test binary is killed, alone or together with the engine that
// would have removed the pods.
func TestPodsEnd(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for _, name := range []string{"test binary", "both"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := inPods(t, e2e.NewRun(t, e2e.Suite, "", "-test.run=Hang"))
			r.Start(t)
			toldBy(t, r)
			pods := podsOf(t, r)
			if len(pods) < 9 { // three agents, three nodes, and a process that each has started
				t.Errorf("there are %d processes in pods", len(pods))
			}
			killed := []int{r.Cmd.Process.Pid}
			if name == "both" {
				killed = append(killed, slices.DeleteFunc(host.Children(r.Cmd.Process.Pid), func(pid int) bool {
					return !strings.HasSuffix(strings.Join(host.Arguments(pid), " "), "localpods")
				})...)
			}
			for _, pid := range killed {
				syscall.Kill(pid, syscall.SIGKILL)
			}
			for deadline := time.Now().Add(time.Minute); len(podsOf(t, r)) > 0; time.Sleep(time.Millisecond) {
				if time.Now().After(deadline) {
					t.Fatalf("still there after a minute: %d", podsOf(t, r))
				}
			}
			r.Clean(t)
		})
	}
}

// TestPodsLost makes pods disappear during a call to one of their nodes.
func TestPodsLost(t *testing.T) {
	t.Parallel()
	r := inPods(t, e2e.NewRun(t, e2e.Suite, "", "-test.run=Lost"))
	r.Start(t)
	toldBy(t, r)
	for _, pid := range podsOf(t, r) {
		syscall.Kill(pid, syscall.SIGKILL)
	}
	r.Cmd.Wait()
	r.CheckEnded(t, 1, `the pod of node-1 is gone   \[DIST-NODE-POD-GONE\]\n +cause: +local-\d: its program has ended: signal: killed`, `!MiB`)
}

// podsOf returns the processes of the run that are in pods.
func podsOf(t *testing.T, r *e2e.Run) (pids []int) {
	t.Helper()
	all, err := host.PIDs()
	if err != nil {
		t.Fatal(err)
	}
	for _, pid := range all {
		agent, _ := host.Variable(pid, "DIST_AGENT")
		home, _ := host.Variable(pid, "HOME") // identifies the processes that the agent has started
		if strings.HasPrefix(agent, r.Tmp) || strings.HasPrefix(home, r.Tmp) {
			pids = append(pids, pid)
		}
	}
	return pids
}

// TestPodsEnvironment checks which variables reach nodes and commands in pods, and what the log says.
func TestPodsEnvironment(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	const env = "APP_COLOUR=blue CI_TOKEN=hunter2 "
	const withheld = `withheld from the pods: [^;]*`
	for _, test := range []struct {
		name, env, run string
		status         int
		want           []string
	}{
		{"default", "", "Environment", 0, []string{`node sees <,>`, `command sees <,,>`, `command sees <,,copied-1>`, `!withheld`}},
		{"pass_env", "DIST_KUBERNETES_PASS_ENV=APP_*", "Environment", 0, []string{`node sees <blue,>`, `command sees <blue,,copied-1>`, `!hunter2`}},
		{"all", "DIST_KUBERNETES_PASS_ENV=*", "Environment", 0, []string{`node sees <blue,hunter2>`, `command sees <blue,hunter2,copied-1>`}},
		{"Setenv", "", "Environment(Set|Restored)", 0, []string{`node sees <,fake>`, `command sees <,fake,copied-1>`, `node sees <,>`, `!hunter2`}},
		{"a node fails", "NEEDS=call", "EnvironmentNeeded", 1, []string{withheld + `CI_TOKEN[^;]*; .*pass_env`, `!hunter2`}},
		{"a start fails", `DIST_PROGRAM_COPIED_INIT=[["printenv","CI_TOKEN"]]`, "Environment", 1, []string{`(?s)remedy: .*` + withheld + `CI_TOKEN`, `!hunter2`}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			inPods(t, e2e.NewRun(t, e2e.Programs, env+test.env, "-test.run=^Test"+test.run+"$", "-test.v")).Check(t, test.status, test.want...)
		})
	}
}

func TestSearchInPods(t *testing.T) {
	testenv.NeedExtended(t) // each scenario instruments and links the tests again
	t.Parallel()
	// With the setting of these tests, nothing has to be compiled again.
	cgo := "CGO_ENABLED=0"
	if slices.Contains(gobuild.OwnFlags("").Env, "CGO_ENABLED=1") {
		cgo = "CGO_ENABLED=1"
	}
	r := inPods(t, e2e.NewRun(t, e2e.Distkit, cgo))
	podstory.Run(t, r.Cmd.Path, e2e.Root(), filepath.Join(testenv.StableDir(t, "search-in-pods"), "a project"), podstory.Cluster{
		Env: append(r.Cmd.Env, "DIST_CLUSTER_ENGINE=process"),
		Pods: func() (agents []string) {
			processes, _ := os.ReadDir("/proc")
			for _, p := range processes {
				if env, _ := os.ReadFile("/proc/" + p.Name() + "/environ"); bytes.Contains(env, []byte("DIST_AGENT="+r.Tmp)) {
					agents = append(agents, p.Name())
				}
			}
			return agents
		},
		Delete: func(agent string) {
			if pid, err := strconv.Atoi(agent); err == nil {
				syscall.Kill(pid, syscall.SIGKILL)
			}
		},
	})
	r.Clean(t)
}
