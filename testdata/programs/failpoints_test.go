package programs

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/nemesis"
)

// TestFailpoints has a program fail in its code, in a cluster whose network can fail as well.
//
//dist:nodes=1 program=failing
//dist:nodes=1 program=kv
//dist:nodes=1 group=tests ports=http
func TestFailpoints(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	n, kv := c.Group("failing").Node(0), c.Group("kv").Node(0)
	if err := c.Isolate(n); err != nil {
		t.Fatal(err)
	}
	set := func(n *dist.Node, want string) {
		t.Helper()
		if got := ask(t, n, "set colour green"); got != want {
			t.Errorf("%s says %q, want %q", n.Name(), got, want)
		}
	}
	set(n, "ok")
	n.Failpoint(ctx, "setError", `return("disk full")`)
	set(n, "disk full")
	n.Failpoint(ctx, "github.com/distkit/dist/testdata/programs/setError", "off")
	set(n, "ok")

	// Somebody waits for the end, and then nobody does.
	n.Failpoint(ctx, "beforeSet", "1*off->panic")
	set(n, "ok")
	if answer, err := try(n, "set colour blue"); err == nil {
		t.Errorf("it says %q, and should have ended", answer)
	}
	if exit, err := n.Wait(ctx); exit.Code != 2 || err != nil {
		t.Errorf("it has ended by %v, %v", exit, err)
	}
	for range 2 {
		if err := n.Restart(ctx); err != nil {
			t.Fatal(err)
		}
		set(n, "ok")
		n.Failpoint(ctx, "beforeSet", "panic")
		try(n, "set colour blue")
		ended(n)
	}

	if err := kv.RestartAs(ctx, "failing"); err != nil {
		t.Fatal(err)
	}
	kv.Failpoint(ctx, "setError", `return("none left")`)
	set(kv, "none left")
	set(kv, "none left")
	kv.Failpoint(ctx, "beforeSet", "sleep(1)")
	kv.Pause()
	kv.Kill()
	wantEvaluations(t, c, 1, 1, 1, 1, 2, 0)
}

// wantEvaluations checks the hits of a cluster's failpoints.
func wantEvaluations(t *testing.T, c *dist.Cluster, want ...int64) {
	t.Helper()
	var got []int64
	for _, f := range c.Faults() {
		if f.Kind == "failpoint" {
			got = append(got, f.Hits)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("the failpoints have %v hits, want %v", got, want)
	}
}

// TestFailpointSchedule has nodes end by a panic in each round.
//
//dist:nodes=2 program=failing
func TestFailpointSchedule(t *testing.T) {
	c := dist.Require(t)
	err := nemesis.Run(t, c, nemesis.Options{
		Rounds: 2,
		During: func(context.Context) error {
			for _, n := range c.Nodes() {
				try(n, "set colour green") // one of them ends
			}
			return nil
		},
		After: c.WaitHealthy,
	}, nemesis.Failpoint("beforeSet", "panic", nemesis.Any))
	if err != nil {
		t.Error(err)
	}
}

// TestFailpointCrash has a program crash that could have ended by a failpoint.
//
//dist:nodes=1 program=failing
func TestFailpointCrash(t *testing.T) {
	n := dist.Require(t).Node(0)
	n.Failpoint(t.Context(), "beforeSet", "panic")
	try(n, "crash")
	ended(n)
}

// ended returns when a node has ended, of which the test does not take notice.
func ended(n *dist.Node) {
	for n.Running() {
		time.Sleep(time.Millisecond)
	}
}

// TestFailpointLeft leaves failpoints for TestFailpointGone.
//
//dist:nodes=1 program=failing
func TestFailpointLeft(t *testing.T) {
	n := dist.Require(t).Node(0)
	ask(t, n, "set colour green")
	n.Failpoint(t.Context(), "setError", `return("still there")`)
	ask(t, n, "set colour blue")
	n.Failpoint(t.Context(), "beforeSet", `sleep("1h")`)
	wantEvaluations(t, dist.Require(t), 1, 0)
}

//dist:nodes=1 program=failing shared
func TestFailpointGone(t *testing.T) {
	n := dist.Require(t).Node(0)
	if got := ask(t, n, "get colour"); got != "green" {
		t.Errorf("the data are %q: the cluster is another one", got)
	}
	if got := ask(t, n, "set colour blue"); got != "ok" {
		t.Errorf("it says %q", got)
	}
	if err := n.Try().Failpoint(t.Context(), "setError", "panic"); err == nil || !strings.Contains(err.Error(), "must not be marked shared") {
		t.Errorf("a failpoint while sharing: %v", err)
	}
}

//dist:nodes=1 program=failing
//dist:nodes=1 program=kv
//dist:nodes=1 group=tests
func TestFailpointErrors(t *testing.T) {
	c := dist.Require(t)
	for _, test := range []struct{ group, name, terms, want string }{
		{"failing", "beforeSett", "panic", `set failpoint beforeSett of failing-1: there is no such failpoint; did you mean "beforeSet"? the program has beforeSet, setError`},
		{"failing", "beforeSet", "pnic", `gofail refuses "pnic": failpoint: could not parse terms; terms are such as panic, sleep(300)`},
		{"failing", "beforeSet", "5*", `gofail refuses "5*"`},
		{"kv", "beforeSet", "panic", `set failpoint beforeSet of kv-1: program kv was not started with failpoints enabled: add failpoints = true to [program.kv]`},
		{"tests", "beforeSet", "panic", `the node runs the test binary, and only programs have failpoints: let it run one with failpoints = true in its [program.NAME]`},
	} {
		err := c.Group(test.group).Node(0).Try().Failpoint(t.Context(), test.name, test.terms)
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s=%s on %s: %v\nwant %s", test.name, test.terms, test.group, err, test.want)
		}
	}
}

//dist:nodes=1 program=failing
func TestFailpointPercent(t *testing.T) {
	n := dist.Require(t).Node(0)
	n.Failpoint(t.Context(), "setError", `0%return("never")->100%return("always")`)
	if got := ask(t, n, "set colour green"); got != "always" {
		t.Errorf("it says %q", got)
	}
	try(n, "crash") // and cannot be asked for its count
	n.Wait(t.Context())
	n.Restart(t.Context())
	wantEvaluations(t, dist.Require(t), 1)
}

//dist:nodes=1 program=failing
func TestIneffectiveType(t *testing.T) {
	n := dist.Require(t).Node(0)
	n.Failpoint(t.Context(), "setError", "return(true)")
	ask(t, n, "set colour green")
	n.Restart(t.Context())
}

//dist:nodes=1 program=failing
func TestIneffectiveSchedule(t *testing.T) {
	c := dist.Require(t)
	o := nemesis.Options{Rounds: 2, During: c.WaitHealthy, After: c.WaitHealthy}
	nemesis.Run(t, c, o, nemesis.Failpoint("beforeSet", "panic", nemesis.Any))
	nemesis.Run(t, c, o, nemesis.Failpoint("beforeSett", "panic", nemesis.Any))
}
