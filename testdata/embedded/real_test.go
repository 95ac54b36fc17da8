package embedded

import (
	"os"
	"os/exec"
	"runtime"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// This file has tests in which distgen sees no fault. They begin on real Go.

func TestNoGoroutineAtFirst(t *testing.T) {
	if n := runtime.NumGoroutine(); os.Getenv("ALONE") != "" && n != 2 {
		t.Errorf("the process has %d goroutines", n)
	}
}

func TestNoLeakWithoutFaults(t *testing.T) {
	if os.Getenv("ALONE") == "" {
		t.Skip("other tests leave their servers running")
	}
	defer wantNoLeak(t)
	_, a, b, third := startAll(t)
	for _, m := range []*member{a, b, third} {
		must(t, m.Close())
	}
}

func TestProgramAndTodaysDate(t *testing.T) {
	startAll(t)
	out, err := exec.Command("date", "+%Y").Output()
	if must(t, err); string(out) != time.Now().Format("2006\n") {
		t.Errorf("the year is %d here, and %s for a program", time.Now().Year(), out)
	}
}

// killer hides a fault from distgen.
type killer interface{ Kill() error }

func wantKillToHit(t *testing.T, m *member) {
	killer(m.Node).Kill()
	if Say(m.addr(), "hello") == nil {
		t.Error("the dead node answers")
	}
	t.Log("the kill has hit")
}

func TestUnseenFault(t *testing.T) { wantKillToHit(t, start(t, dist.Require(t).Node(0))) }

func TestUnseenFaultInASubtest(t *testing.T) {
	m := start(t, dist.Require(t).Node(0))
	t.Run("killed", func(t *testing.T) { wantKillToHit(t, m) })
}

func TestUnseenFaultInParallel(t *testing.T) {
	t.Parallel()
	wantKillToHit(t, start(t, dist.Require(t).Node(0)))
}

// distgen does not follow package variables.
var isolate, powerOff = (*dist.Cluster).Isolate, (*dist.Node).PowerOff

func TestUnseenFaultOfNetworkAndDisk(t *testing.T) {
	c, a, b, _ := startAll(t)
	must(t, a.Append("lost", false))
	if isolate(c, a.Node); a.Send(b.addr(), "isolated") == nil {
		t.Error("a line has crossed the partition")
	}
	powerOff(a.Node, t.Context())
	t.Log("the kill has hit")
}

func TestUnseenFaultBesideASeenOne(t *testing.T) {
	c, a, b, third := startAll(t)
	third.Kill()
	if isolate(c, a.Node); a.Send(b.addr(), "isolated") == nil {
		t.Error("a line has crossed the partition")
	}
}

func TestUnseenFaultInAParallelSubtest(t *testing.T) {
	if os.Getenv("ALONE") == "" {
		t.Skip("it fails on purpose")
	}
	m := start(t, dist.Require(t).Node(0))
	t.Run("killed", func(t *testing.T) {
		t.Parallel()
		wantKillToHit(t, m)
	})
}
