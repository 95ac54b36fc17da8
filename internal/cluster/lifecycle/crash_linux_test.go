package lifecycle_test

import (
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"testing"

	"github.com/distkit/dist/internal/cluster/clustertest"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/pool"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/testenv"
)

func init() {
	clustertest.Roles["panics at stop"] = func() {
		stop := make(chan os.Signal, 1)
		signal.Notify(stop, syscall.SIGTERM)
		fmt.Println("ready")
		<-stop
		panic("at stop")
	}
}

func fails(r lease.Report) bool {
	return slices.ContainsFunc(r.Problems, func(p lease.Problem) bool { return p.Fails })
}

// scriptRequest asks for a shell script, in which $0 is a Go program that panics on SIGTERM.
func scriptRequest(t *testing.T, script, stop string) lease.Request {
	a := clustertest.Request(t, 1)
	p := a.Groups[0].Program
	p.Command, p.Args = []string{"sh", "-c", "ulimit -c 0; " + script + "; echo ready; sleep 1000 & wait", p.Command[0]}, nil
	p.Env[clustertest.EnvRole], p.Ready, p.Stop.Signal = "panics at stop", config.Ready{Log: "ready"}, stop
	p.Ports, a.Groups[0].Ports = nil, nil
	return a
}

func TestCrashAtStop(t *testing.T) {
	testenv.NeedExtended(t)
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, _ *pool.Pool) {
		for _, test := range []struct {
			script, stop string
			crash        bool
		}{
			{`exec "$0"`, "SIGTERM", true},
			{`trap 'kill -ABRT $$' TERM`, "SIGTERM", true},
			{`trap 'exit 139' TERM`, "SIGTERM", true},
			{`trap "echo \"thread 'main' panicked at a.rs\"; exit 101" TERM`, "SIGTERM", true},
			{`exec "$0"`, "SIGQUIT", false},
			{`exec "$0"`, "SIGABRT", false},
			{`:`, "SIGABRT", false},
			{`:`, "SIGTERM", false},
			{`trap 'exit 2' TERM`, "SIGTERM", false},
			{`trap 'echo fatal error: canceled; exit 1' TERM`, "SIGTERM", false},
			{`printf 'panic: recovered\ngoroutine 1 [running]:\n'; trap 'exit 1' TERM`, "SIGTERM", false},
		} {
			l := clustertest.Acquire(t, o, scriptRequest(t, test.script, test.stop))
			clustertest.Act(t, l, 0, fault.Restart)
			clustertest.Act(t, l, 0, fault.Kill)
			if r, err := l.Release(t.Context(), false, nil); err != nil || fails(r) != test.crash {
				t.Errorf("%s on %s: %v, %v; want a failure: %v", test.script, test.stop, r.Problems, err, test.crash)
			}
		}
	})
}

// The fault comes as soon as the process exits, often before the engine has noticed.
func TestExitJustBeforeFault(t *testing.T) {
	testenv.NeedExtended(t)
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, _ *pool.Pool) {
		for _, a := range slices.Repeat([]lease.Kind{fault.Kill, fault.Stop}, 5) {
			l := clustertest.Acquire(t, o, scriptRequest(t, `trap 'exit 3' USR1`, "SIGTERM"))
			pid := l.Info.Nodes[0].PID
			if err := syscall.Kill(pid, syscall.SIGUSR1); err != nil {
				t.Fatal(err)
			}
			for s, ok := host.Stat(pid); ok && !s.Exiting; s, ok = host.Stat(pid) {
			}
			clustertest.Act(t, l, 0, a)
			if !fails(clustertest.Release(t, l)) {
				t.Errorf("%s has excused an earlier exit", a)
			}
		}
	})
}

// The lease ends before the killed process has been scheduled to exit.
func TestKilledAsLeaseEnds(t *testing.T) {
	testenv.NeedExtended(t)
	clustertest.BothWays(t, func(t *testing.T, o lease.Owner, _ *pool.Pool) {
		for range 10 {
			l := clustertest.Acquire(t, o, scriptRequest(t, ":", "SIGTERM"))
			kill9(t, l.Info.Nodes[0].PID)
			if !fails(clustertest.Release(t, l)) {
				t.Error("the end of the lease has hidden a kill")
			}
		}
	})
}
