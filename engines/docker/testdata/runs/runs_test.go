// Package runs has tests with containers that the tests of package e2e/runs run: to end them in
// every way, and to read what they say.
package runs

//go:generate go run github.com/distkit/dist/cmd/distgen

import (
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// TestHang says that it has its cluster, and then ends as it is told to, or never.
//
//dist:nodes=2 program=plain
func TestHang(t *testing.T) {
	dist.Require(t)
	if err := os.WriteFile(os.Getenv("SUITE_PIDS"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if os.Getenv("RUNS_PANIC") != "" {
		panic("the test panics")
	}
	<-time.After(time.Hour)
}

//dist:nodes=1 program=built
func TestBuilt(t *testing.T) { dist.Require(t) }

// TestLoses returns when somebody has ended its container.
//
//dist:nodes=1 program=plain
func TestLoses(t *testing.T) { lost(t) }

// TestLosesUnnoticed goes on until its node is gone, and does not ask why.
//
//dist:nodes=1 program=plain
func TestLosesUnnoticed(t *testing.T) {
	n := dist.Require(t).Node(0)
	if err := os.WriteFile(os.Getenv("SUITE_PIDS"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if n.Running() {
			t.Error("the node runs")
		}
	})
}

// TestLosesLater does that with the second container of a node, which has a relay on any daemon.
//
//dist:nodes=1 program=plain
func TestLosesLater(t *testing.T) {
	t.Run("first", TestStarts)
	t.Run("second", TestLosesUnnoticed)
}

//dist:nodes=1 program=plain
func TestLosesAndRestarts(t *testing.T) { lost(t).Restart(t.Context()) }

func lost(t *testing.T) *dist.Node {
	n := dist.Require(t).Node(0)
	if err := os.WriteFile(os.Getenv("SUITE_PIDS"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	exit, err := n.Wait(t.Context())
	t.Logf("the node has ended: %v, %v", exit, err)
	return n
}

//dist:nodes=1 program=plain
func TestStarts(t *testing.T) { dist.Require(t) }

// TestIsolates has a cluster with all kinds of relays.
//
//dist:nodes=2 program=plain
func TestIsolates(t *testing.T) {
	c := dist.Require(t)
	c.Isolate(c.Node(0))
}

//dist:nodes=1 program=plain
func TestKills(t *testing.T) {
	n := dist.Require(t).Node(0)
	n.Pause()
	n.Resume()
	n.Kill()
	n.Restart(t.Context())
	if _, err := n.WaitLog(t.Context(), "serves at"); err != nil {
		t.Error(err)
	}
}

// TestFails waits for the output that its report is to have: a daemon hands it on a moment after
// the container has written it, and the container serves by then.
//
//dist:nodes=1 program=plain
func TestFails(t *testing.T) {
	if _, err := dist.Require(t).Node(0).WaitLog(t.Context(), "serves at"); err != nil {
		t.Error(err)
	}
	t.Error("as intended")
}

//dist:nodes=1 program=missing
func TestMissing(t *testing.T) { dist.Require(t) }

//dist:nodes=2 program=broken
func TestBroken(t *testing.T) { dist.Require(t) }

//dist:nodes=1 program=stranger
func TestStranger(t *testing.T) { dist.Require(t) }

// TestEnds is not skipped either.
//
//dist:nodes=1 program=ends optional
func TestEnds(t *testing.T) { dist.Require(t) }

//dist:nodes=1 program=silent
func TestSilent(t *testing.T) { dist.Require(t) }

//dist:nodes=1 program=unprepared
func TestUnprepared(t *testing.T) { dist.Require(t) }

// TestHog exceeds its memory limit before it is ready.
//
//dist:nodes=1 program=hog
func TestHog(t *testing.T) { dist.Require(t) }

//dist:nodes=1 program=unbuildable
func TestUnbuildable(t *testing.T) { dist.Require(t) }

// TestMisspelt is not skipped: there is a daemon.
//
//dist:nodes=1 program=missing optional
func TestMisspelt(t *testing.T) { dist.Require(t) }

// TestBypass has a container reach another one's own address, past the links.
//
//dist:nodes=2 program=plain
func TestBypass(t *testing.T) {
	for _, test := range []struct{ name, before, during string }{
		{name: "earlier", before: "/touch/tcp/%s:8080"},
		{name: "brief", during: "/touch/tcp/%s:8080"},
		{name: "datagram", during: "/touch/udp/%s:9"},
		{name: "open", before: "/ask/%s:8080/user"},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := dist.Require(t)
			own, _, _ := strings.Cut(get(t, c.Node(1), "/lookup/node-2"), " ")
			get(t, c.Node(0), strings.ReplaceAll(test.before, "%s", own))
			c.Isolate(c.Node(1))
			get(t, c.Node(0), strings.ReplaceAll(test.during, "%s", own))
		})
	}
}

func get(t *testing.T, n *dist.Node, path string) string {
	r, err := http.Get("http://" + n.Addr("http") + path)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	body, _ := io.ReadAll(r.Body)
	return string(body)
}

// TestForty has many parallel tests, with a quota for few of them.
//
//dist:nodes=1 program=plain
func TestForty(t *testing.T) {
	var nodes atomic.Int32
	for i := range 40 {
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			t.Parallel()
			n := dist.Require(t, dist.Env("KIND="+strconv.Itoa(i%2))).Node(0)
			defer nodes.Add(-1)
			if now := nodes.Add(1); now > 4 {
				t.Errorf("%d tests have a node at once", now)
			}
			if _, err := n.WaitLog(t.Context(), "serves at"); err != nil {
				t.Error(err)
			}
		})
	}
}

// TestRefused does what cannot be done to a container.
//
//dist:nodes=1 program=plain
func TestRefused(t *testing.T) {
	n, ctx := dist.Require(t).Node(0), t.Context()
	t.Run("dir", func(t *testing.T) { n.Dir() })
	t.Run("power", func(t *testing.T) { n.PowerOff(ctx) })
	t.Run("disk", func(t *testing.T) { n.Disk().Full() })
	t.Run("failpoint", func(t *testing.T) { n.Failpoint(ctx, "beforeSet", "panic") })
	t.Run("kind", func(t *testing.T) { n.RestartAs(ctx, "process") })
}

// TestAsserts writes what Antithesis' SDK would, before and after a restart. Then the cluster is reused.
//
//dist:nodes=1 program=plain
func TestAsserts(t *testing.T) {
	breaks := func(t *testing.T, n *dist.Node, message string) {
		line := `{"antithesis_assert":{"assert_type":"always","hit":true,"message":"` + message + `","location":{"file":"a.go"}}}`
		if _, err := n.Exec(t.Context(), "/server", "write", get(t, n, "/env/ANTITHESIS_SDK_LOCAL_OUTPUT"), line); err != nil {
			t.Fatal(err)
		}
	}
	t.Run("first", func(t *testing.T) {
		n := dist.Require(t).Node(0)
		breaks(t, n, "before")
		n.Kill()
		n.Restart(t.Context())
		breaks(t, n, "after")
	})
	t.Run("innocent", func(t *testing.T) { dist.Require(t) })
}
