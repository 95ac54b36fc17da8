package control_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/control"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/unattended"
)

func TestCallReachesItsNode(t *testing.T) {
	simulate(t, 2, func(t *testing.T, c *cluster) {
		if got, err := c.nodes[1].call(t.Context(), "echo", "hello"); got != "hello" || err != nil {
			t.Errorf("got %q, %v; want hello", got, err)
		}
		_, err := c.nodes[1].call(t.Context(), "fail", "no quorum")
		if got := as[*wire.RemoteError](t, err).Text; got != "no quorum" {
			t.Errorf("got error %q, want the function's", got)
		}
		c.nodes[0].received.want(t)
		c.nodes[1].received.want(t, "fn:echo hello", "fn:fail no quorum")
	})
}

func TestCallIsRefused(t *testing.T) {
	simulate(t, 0, func(t *testing.T, c *cluster) {
		_, err := c.nodes[0].call(t.Context(), "echo", "")
		wantText(t, err, "db-1 runs program etcd")
		_, err = c.nodes[1].call(t.Context(), "echo", "")
		wantIs(t, err, supervisor.ErrNotStarted)
		c.Close()
		_, err = c.nodes[2].call(t.Context(), "echo", "")
		wantIs(t, err, lease.ErrOver)
		for i, n := range c.nodes {
			n.received.want(t)
			if pending := c.Pending(i); pending != nil {
				t.Errorf("%s has pending calls: %v", n.Name(), pending)
			}
		}
	}, groups(
		lease.Group{Name: "db", Nodes: 1, Program: &config.Program{Name: "etcd"}},
		lease.Group{Name: "late", Nodes: 1, Late: 1},
		lease.Group{Name: "api", Nodes: 1},
	))
}

func TestCancelReachesTheFunction(t *testing.T) {
	simulate(t, 1, func(t *testing.T, c *cluster) {
		n, seen := c.nodes[0], make(outcome, 1)
		n.on("fn:wait", func(ctx context.Context, p *process, _ []byte) ([]byte, error) {
			<-ctx.Done()
			seen <- ctx.Err()
			return hang(ctx, p, nil)
		})
		ctx, cancel := context.WithCancel(t.Context())
		call := n.begin(ctx, "wait", "")
		wantWaiting(t, call, seen)
		cancel()
		wantIs(t, call.now(t), context.Canceled)
		wantIs(t, seen.now(t), context.Canceled)
		if pending := c.Pending(0); pending != nil || !n.Current().Running() {
			t.Errorf("pending: %v, running: %t; want an idle node", pending, n.Current().Running())
		}
	})
}

// After its deadline, a call waits a little for the function's own error, which says more.
func TestDeadline(t *testing.T) {
	const timeout = time.Second
	explains := func(ctx context.Context, _ *process, _ []byte) ([]byte, error) {
		<-ctx.Done()
		time.Sleep(100 * time.Millisecond)
		return nil, fmt.Errorf("no leader: %w", ctx.Err())
	}
	for name, test := range map[string]struct {
		function handler
		paused   bool
		text     string
		extra    time.Duration
	}{
		"the function explains":   {function: explains, text: "no leader", extra: 100 * time.Millisecond},
		"the function hangs":      {function: hang, extra: 300 * time.Millisecond},
		"a paused node is silent": {function: hang, paused: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 1, func(t *testing.T, c *cluster) {
				n := c.nodes[0]
				n.on("fn:f", test.function)
				if test.paused {
					n.pause()
				}
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				began := time.Now()
				_, err := n.call(ctx, "f", "")
				wantIs(t, err, context.DeadlineExceeded)
				wantText(t, err, test.text)
				if got := time.Since(began).Truncate(10 * time.Millisecond); got != timeout+test.extra {
					t.Errorf("the call took %v, want %v", got, timeout+test.extra)
				}
			})
		})
	}
}

// A crash is excused only if the test gets to see the error. Otherwise a node could crash in a passing test.
func TestCrashDuringCall(t *testing.T) {
	for name, test := range map[string]struct {
		unattended bool
		noticed    []string
	}{
		"the test sees the error": {noticed: []string{"node-1"}},
		"a client sees the error": {unattended: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 1, func(t *testing.T, c *cluster) {
				ctx := t.Context()
				if test.unattended {
					ctx = unattended.With(ctx, func(err error) { t.Errorf("reported as a panic: %v", err) })
				}
				_, err := c.nodes[0].call(ctx, "crash", "")
				if lost := as[*supervisor.LostError](t, err); lost.Node != "node-1" || lost.Exit.Code != 3 || lost.Diagnosis == nil {
					t.Errorf("got %+v, want the diagnosed exit of node-1 with status 3", *lost)
				}
				c.noticed.want(t, test.noticed...)
			})
		})
	}
}

func TestKillDuringCall(t *testing.T) {
	simulate(t, 1, func(t *testing.T, c *cluster) {
		n := c.nodes[0]
		call := n.begin(t.Context(), "hang", "")
		n.kill()
		check(t, n.start(t.Context()))
		if lost := as[*supervisor.LostError](t, call.now(t)); lost.Reason != "killed by the test" || lost.Diagnosis != nil {
			t.Errorf("got %+v, want a kill without a diagnosis", *lost)
		}
		wantDone(t, n.begin(t.Context(), "echo", "again"))
		n.received.want(t, "fn:hang", "fn:echo again") // the new process does not repeat the call
	})
}

func TestUnattendedPanicIsReported(t *testing.T) {
	simulate(t, 1, func(t *testing.T, c *cluster) {
		var reported []error
		ctx := unattended.With(t.Context(), func(err error) { reported = append(reported, err) })
		c.nodes[0].call(ctx, "fail", "an ordinary error")
		_, err := c.nodes[0].call(ctx, "panic", "oops")
		if len(reported) != 1 {
			t.Fatalf("reported %v, want only the panic", reported)
		}
		for _, err := range []error{err, reported[0]} {
			if got := as[*wire.PanicError](t, err).Value; got != "oops" {
				t.Errorf("got panic %q, want oops", got)
			}
		}
	})
}

// Otherwise the children of a node could outlive a test binary that is killed.
func TestCallWaitsForTheGuard(t *testing.T) {
	var guarded chan struct{}
	simulate(t, 1, func(t *testing.T, c *cluster) {
		call := c.nodes[0].begin(t.Context(), "echo", "")
		wantWaiting(t, call)
		close(guarded)
		wantDone(t, call)
	}, func(c *control.Config) {
		guarded = make(chan struct{})
		c.Guard = func() <-chan struct{} { return guarded }
	})
}

func emit(p *process, kind, value string) error {
	_, err := p.tell(nodeproto.MethodEmit, nodeproto.Emission{Type: kind, Body: []byte(value)})
	return err
}

func wantNext(t *testing.T, c *cluster, node int, kind string, want ...string) {
	t.Helper()
	for _, want := range want {
		if got, ok := c.Next(t.Context(), node, kind); string(got) != want || !ok {
			t.Fatalf("got %q, %t; want %q", got, ok, want)
		}
	}
}

func TestEmittedValuesOutlastTheirProcess(t *testing.T) {
	simulate(t, 2, func(t *testing.T, c *cluster) {
		check(t, emit(c.nodes[1].process(), "int", "of another node"))
		check(t, emit(c.nodes[0].process(), "string", "of another type"))
		var values []string
		for i := range 50 { // enough that a random choice between a value and the exit would show
			values = append(values, strconv.Itoa(i))
			check(t, emit(c.nodes[0].process(), "int", values[i]))
		}
		c.nodes[0].kill()
		wantNext(t, c, 0, "int", values...)
		if got, ok := c.Next(t.Context(), 0, "int"); ok {
			t.Errorf("got %q after the last value", got)
		}
		wantNext(t, c, 0, "string", "of another type")
		wantNext(t, c, 1, "int", "of another node")
	})
}

func TestNextWaits(t *testing.T) {
	for name, test := range map[string]struct {
		end  func(c *cluster, cancel func())
		want string
	}{
		"for a value":             {func(c *cluster, _ func()) { check(c.t, emit(c.nodes[0].process(), "int", "7")) }, "7"},
		"until its context ends":  {end: func(_ *cluster, cancel func()) { cancel() }},
		"until the lease ends":    {end: func(c *cluster, _ func()) { c.Close() }},
		"until the process exits": {end: func(c *cluster, _ func()) { c.nodes[0].process().crash() }},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 1, func(t *testing.T, c *cluster) {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				next := begin(func() error {
					if got, ok := c.Next(ctx, 0, "int"); string(got) != test.want || ok != (test.want != "") {
						return fmt.Errorf("got %q, %t; want %q", got, ok, test.want)
					}
					return nil
				})
				wantWaiting(t, next)
				test.end(c, cancel)
				wantDone(t, next)
			})
		})
	}
}

func TestFullBufferDropsNoValue(t *testing.T) {
	simulate(t, 1, func(t *testing.T, c *cluster) {
		p := c.nodes[0].process()
		var values []string
		for i := range control.MaxEmitted {
			values = append(values, strconv.Itoa(i))
			check(t, emit(p, "int", values[i]))
		}
		last := begin(func() error { return emit(p, "int", "last") })
		wantWaiting(t, last)
		wantNext(t, c, 0, "int", append(values, "last")...)
		wantDone(t, last)
	})
}

func TestRequestsOfNodes(t *testing.T) {
	simulate(t, 2, func(t *testing.T, c *cluster) {
		p := c.nodes[1].process()
		_, err := p.tell(nodeproto.MethodSay, nodeproto.Words{Text: "hello"})
		check(t, err)
		for _, method := range []string{nodeproto.MethodSay, nodeproto.MethodEmit, nodeproto.MethodBarrier} {
			_, err = p.tell(method, "not a struct")
			wantText(t, err, "decode")
		}
		_, err = p.tell("dist.unknown", 0)
		wantText(t, err, `does not know the request "dist.unknown"`)
		c.said.want(t, "node-2: hello")
	})
}

func TestDump(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *cluster) {
		c.nodes[0].on("fn:another", hang)
		c.nodes[0].begin(t.Context(), "hang", "")
		c.nodes[0].begin(t.Context(), "another", "")
		d := c.Dump(t.Context(), 0, 0)
		if d.Stacks == "" || d.Silent != "" || len(d.Pending) != 2 || d.Pending[0].Op != "call hang" {
			t.Errorf("got %+v, want stacks, and two calls with the oldest first", d)
		}
		c.nodes[1].pause()
		c.nodes[2].process().crash()
		for node, want := range map[int]string{1: "paused", 2: "has exited (exit status 3)"} {
			if d := c.Dump(t.Context(), node, time.Second); d.Stacks != "" || !strings.Contains(d.Silent, want) {
				t.Errorf("got %+v, want no stacks, and %q", d, want)
			}
		}
		c.nodes[1].received.want(t)
	})
}

func TestStuckCallIsReportedOnce(t *testing.T) {
	for debugged, want := range map[bool]int{false: 1, true: 0} {
		simulate(t, 2, func(t *testing.T, c *cluster) {
			for _, n := range c.nodes {
				n.begin(t.Context(), "hang", "")
			}
			time.Sleep(9 * time.Second)
			c.said.want(t)
			time.Sleep(time.Minute)
			if said := c.said.take(); len(said) != want || want > 0 && !strings.Contains(said[0], "the call of hang is still running after 10s") {
				t.Errorf("debugged: %t: got %q, want %d warnings", debugged, said, want)
			}
		}, func(c *control.Config) { c.Debugged = debugged })
	}
}

func TestEvents(t *testing.T) {
	file := filepath.Join(t.TempDir(), "events.jsonl")
	var recorder *events.Recorder
	simulate(t, 1, func(t *testing.T, c *cluster) {
		check(t, recorder.Open(file))
		n := c.nodes[0]
		n.on("fn:slow", after(time.Second))
		for _, function := range []string{"echo", "fail", "slow", "meet", "crash"} {
			n.call(t.Context(), function, "argument")
		}
		check(t, recorder.Close())
	}, func(c *control.Config) {
		recorder = events.New(events.Header{})
		c.Recorder.Events = recorder
	})
	run, err := events.Open(file)
	check(t, err)
	var got []string
	for _, e := range run.Events {
		if e.Node == "node-1" {
			got = append(got, fmt.Sprint(e.Kind, " ", e.What, " ", e.Outcome, " ", e.ID))
		}
	}
	done := func(function, outcome string, id int) string {
		return fmt.Sprint(events.CallDone, " ", function, " ", outcome, " ", id)
	}
	want := []string{
		done("echo", events.OK, 0), done("fail", events.Error, 0),
		fmt.Sprint(events.Call, " slow  1"), done("slow", events.OK, 1), // only a long call has a beginning
		fmt.Sprint(events.Barrier, " argument ", events.OK, " 0"), done("meet", events.OK, 0),
		done("crash", events.Lost, 0),
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("got events %q, want %q", got, want)
	}
}
