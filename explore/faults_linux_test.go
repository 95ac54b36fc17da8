package explore

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/private"
	"github.com/distkit/dist/runtime/volume"
)

// keepJournal appends to a file and syncs it, until that fails or the process ends.
func keepJournal(ctx context.Context, _ struct{}) (struct{}, error) {
	f, err := os.OpenFile(filepath.Join(dist.Self(ctx).Dir(), "journal-7"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return struct{}{}, err
	}
	go func() {
		for range time.Tick(10 * time.Millisecond) {
			if _, err := f.WriteString("entry\n"); err != nil || f.Sync() != nil {
				return
			}
		}
	}()
	_, err = f.WriteString("start\n")
	return struct{}{}, err
}

func startJournal(ctx context.Context, n *dist.Node) error {
	_, err := dist.Call(ctx, n, keepJournal, struct{}{})
	return err
}

// replaySteps runs a trial with the steps of a JSON list.
func replaySteps(t *testing.T, steps string, body func(*T)) outcome {
	t.Helper()
	s := spec{name: "trial", replay: true, discard: true, plan: faultplan.Plan{Seed: 1}}
	if err := json.Unmarshal([]byte("["+steps+"]"), &s.plan.Steps); err != nil {
		t.Fatal(err)
	}
	return runTrial(t.Context(), t, s, body)
}

func wantVerdict(t *testing.T, o outcome, v verdict, failure string) {
	t.Helper()
	if o.misfit && v == passed && strings.Contains(o.failure, "disk") {
		t.Skip(o.failure) // this machine has no FUSE
	}
	if o.verdict != v || !strings.Contains(o.failure, failure) || v != passed && !strings.HasPrefix(o.failure, "faults_linux_test.go:") {
		t.Fatalf("got %v, want %v with %q:\n%s", o.verdict, v, failure, o.log)
	}
}

// opsOn returns the kinds of the ops that a node has had, repairs included.
func opsOn(n *dist.Node) string {
	var kinds []string
	for _, a := range private.Get(n).Applied() {
		if slices.Contains(a.Op.Nodes, n.Name()) {
			kinds = append(kinds, a.Op.Kind)
		}
	}
	return strings.Join(kinds, " ")
}

func wantOps(t *T, c *dist.Cluster, want ...string) {
	t.Helper()
	for i, n := range c.Nodes() {
		if got := opsOn(n); got != want[i] || !n.Running() {
			t.Errorf("%s has had %q, want %q; running: %v", n.Name(), got, want[i], n.Running())
		}
	}
}

func journals(t *T, c *dist.Cluster) Option {
	for _, n := range c.Nodes() {
		if err := startJournal(t.Context(), n); err != nil {
			t.Fatal(err)
		}
	}
	return Started(startJournal)
}

//dist:nodes=3 ports=peer
func TestFaultsOverlap(t *testing.T) {
	t.Parallel()
	// The steps that wait for a role end when node-3 has been restarted, which is the last to happen.
	o := replaySteps(t, `
		{"kind":"kill","nodes":["node-1"],"until":{"new":"gate"}},
		{"then":true,"kind":"power-off","nodes":["node-1"]},
		{"then":true,"kind":"pause","nodes":["node-1","node-2"],"until":{"new":"gate"}},
		{"then":true,"kind":"kill","nodes":["node-2"]},
		{"then":true,"kind":"kill-at","nodes":["node-3"],"args":{"at":2,"files":"journal-*"}},
		{"healed":true,"kind":"disk-fail","nodes":["node-2"],"args":{"errno":5},"until":{"new":"failed"}}`, func(t *T) {
		c := dist.Require(t)
		when := func(happened func() bool) func(context.Context) (*dist.Node, error) {
			return func(context.Context) (*dist.Node, error) {
				if happened() {
					return c.Node(1), nil
				}
				return c.Node(0), nil
			}
		}
		t.Faults(c, journals(t, c),
			Role("gate", when(func() bool { return strings.Contains(opsOn(c.Node(2)), fault.Restart) })),
			Role("failed", when(func() bool {
				return slices.ContainsFunc(c.Faults(), func(f dist.Fault) bool { return f.Kind == fault.DiskFail && f.Hits > 0 })
			})))
		wantOps(t, c, "kill power-off restart", "pause kill restart disk-fail disk-heal restart", "kill-at restart")
		ops := private.Get(c).Applied()
		if healed, restarted := ops[len(ops)-2], ops[len(ops)-1]; restarted.Over.Sub(healed.Over) < aftermath {
			t.Errorf("node-2 had only %v to go on after its disk error", restarted.Over.Sub(healed.Over))
		}
	})
	wantVerdict(t, o, passed, "")
}

//dist:nodes=3 ports=peer
func TestFaultsRestartWhatHasCrashed(t *testing.T) {
	t.Parallel()
	const step = `{"healed":true,"kind":"power-off-at","nodes":["all"],"args":{"at":2}}`
	wantVerdict(t, replaySteps(t, strings.Repeat(step+",", 7)+step, func(t *T) {
		c := dist.Require(t)
		t.Faults(c, journals(t, c))
		crashed := make(map[string]bool)
		for _, f := range c.Faults() {
			if crashed[f.Nodes[0]] && f.Kind != fault.Restart {
				t.Errorf("%s is still down at the next step", f.Nodes[0])
			}
			crashed[f.Nodes[0]] = f.Kind == fault.PowerOffAt && f.Hits > 0
		}
	}), passed, "")
}

//dist:nodes=3 ports=peer
func TestFaultsFollowRoles(t *testing.T) {
	t.Parallel()
	o := replaySteps(t, `
		{"kind":"pause","nodes":["leader"],"until":{"new":"leader"}},
		{"healed":true,"kind":"kill","nodes":["former leader"]},
		{"healed":true,"kind":"cut","nodes":["leader"],"peers":["not leader"]}`, func(t *T) {
		c := dist.Require(t)
		var hung atomic.Bool
		t.Faults(c, Started(startJournal), Role("leader", func(context.Context) (*dist.Node, error) {
			if opsOn(c.Node(0)) == "" {
				return c.Node(0), nil
			}
			if !hung.Swap(true) { // as on a paused node, with a client that ignores its context
				<-t.Context().Done()
			}
			return c.Node(2), nil
		}))
		wantOps(t, c, "pause resume kill restart", "", "cut")
	})
	wantVerdict(t, o, passed, "")
}

//dist:nodes=3 ports=peer
func TestFaultsAreDrawnAndReplayed(t *testing.T) {
	if err := volume.Try(); err != nil {
		t.Skip(err)
	}
	t.Parallel()
	body := func(t *T) {
		c := dist.Require(t)
		var mu sync.Mutex
		starts := 0
		journals(t, c)
		t.Faults(c, Only("kill-at"), Started(func(ctx context.Context, n *dist.Node) error {
			mu.Lock()
			defer mu.Unlock()
			starts++
			return startJournal(ctx, n)
		}))
		for _, f := range c.Faults() {
			if f.Kind == fault.Restart {
				starts--
			} else if f.Kind != fault.KillAt {
				t.Errorf("%s was not named", f.Kind)
			}
		}
		if starts != 0 {
			t.Errorf("Started was called %+d times more than a node restarted", starts)
		}
		if err := c.WaitHealthy(t.Context()); err != nil {
			t.Error(err)
		}
	}
	s := spec{name: "trial", discard: true, plan: faultplan.Plan{Seed: 1}}
	o := runTrial(t.Context(), t, s, body)
	wantVerdict(t, o, passed, "")
	if !slices.ContainsFunc(o.plan.Steps, func(s faultplan.Step) bool { return s.Args.Files == "journal-*" }) || o.hits[fault.KillAt] == 0 {
		t.Fatalf("no step has learned the file, or none has hit: %v, %v", o.plan.Steps, o.hits)
	}
	s.plan, s.replay = o.plan, true
	wantVerdict(t, runTrial(t.Context(), t, s, body), passed, "")
}

//dist:nodes=1
func TestFaultsNoteUnusedDisks(t *testing.T) {
	t.Parallel()
	for _, writes := range []bool{true, false} {
		o := replaySteps(t, `{"kind":"power-off","nodes":["all"]}`, func(t *T) {
			c := dist.Require(t)
			if err := c.Node(0).WriteFile(t.Context(), "server.conf", []byte("data = /elsewhere"), 0o600); err != nil {
				t.Fatal(err)
			}
			t.Faults(c, Started(func(ctx context.Context, n *dist.Node) error {
				if writes {
					return startJournal(ctx, n)
				}
				return nil
			}))
		})
		if wantVerdict(t, o, passed, ""); (o.leftOut == nil) != writes {
			t.Errorf("the node writes: %v; left out: %q", writes, o.leftOut)
		}
	}
}

//dist:nodes=1
func TestFaultsVerdicts(t *testing.T) {
	t.Parallel()
	const kill = `{"kind":"kill","nodes":["node-1"]}`
	started := Started(startJournal)
	vacant := func(context.Context) (*dist.Node, error) { return nil, errors.New("no quorum") }
	for _, tc := range []struct {
		steps   string // "": they are drawn
		opts    []Option
		verdict verdict
		failure string
	}{
		{kill, []Option{Started(func(context.Context, *dist.Node) error { return errors.New("corrupt") })}, failed, "the Started function failed on node-1: corrupt"},
		{kill, []Option{Started(func(context.Context, *dist.Node) error { panic("oops") })}, unusable, "Started function panicked: oops"},
		{kill, nil, unusable, "pass explore.Started"},
		{kill, []Option{started, Also("kil")}, unusable, `unknown kind of fault "kil"`},
		{kill, []Option{started, Role("node-1", vacant)}, unusable, "choose another name"},
		{`{"kind":"kill","nodes":["leader"]}`, []Option{started, Role("leader", vacant)}, unknown, "no node ever had the role leader: no quorum"},
		{`{"kind":"kill","nodes":["leader"]}`, []Option{started}, unusable, `step 1 (at 0s: kill the leader) cannot be executed`},
		{`{"kind":"cut","nodes":["all"],"peers":["all"]}`, []Option{started}, unusable, "a single node has no links"},
		{"", []Option{started, Only("cut", "replace", "failpoint")}, unusable, "none of the faults can be injected"},
		{"", []Option{started, Only("preempt"), Action("compact", idle)}, unusable, "preempt: the node is not instrumented"},
	} {
		body := func(t *T) { t.Faults(dist.Require(t), tc.opts...) }
		if tc.steps == "" {
			wantVerdict(t, runTrial(t.Context(), t, spec{name: "trial", discard: true, plan: faultplan.Plan{Seed: 1}}, body), tc.verdict, tc.failure)
		} else {
			wantVerdict(t, replaySteps(t, tc.steps, body), tc.verdict, tc.failure)
		}
	}
}

//dist:nodes=3 ports=peer
func TestFaultsOfEveryKind(t *testing.T) {
	t.Parallel()
	s := spec{name: "trial", replay: true, discard: true, plan: faultplan.Plan{Seed: 1}}
	for _, kind := range faultplan.Kinds() {
		if kind == fault.Failpoint || kind == fault.Preempt || kind == fault.Loss || kind == fault.Action { // two need a special build; the others have tests of their own
			continue
		}
		step := faultplan.Step{Healed: true, Kind: kind, Nodes: []faultplan.Target{"node-2"}, Args: faultplan.Example(kind, nil)}
		if faultplan.OnLinks(kind) {
			step.Peers = []faultplan.Target{faultplan.All}
		}
		s.plan.Steps = append(s.plan.Steps, step)
	}
	o := runTrial(t.Context(), t, s, func(t *T) {
		c := dist.Require(t)
		t.Faults(c, journals(t, c))
		for _, span := range private.Get(c).Spans() {
			if span.To.IsZero() {
				t.Errorf("not undone: %+v", span)
			}
		}
		if err := c.WaitHealthy(t.Context()); err != nil {
			t.Error(err)
		}
	})
	if o.misfit {
		t.Skip(o.failure) // this machine cannot do them all
	}
	wantVerdict(t, o, passed, "")
	for _, step := range s.plan.Steps {
		if _, injected := o.hits[step.Kind]; !injected {
			t.Errorf("%s was not injected:\n%s", step.Kind, o.log)
		}
	}
}

// gaps counts the datagrams of gossip that this node has missed.
var gaps atomic.Int64

// gossip has the first node send numbered datagrams to the second, until the process ends.
func gossip(ctx context.Context, _ struct{}) (struct{}, error) {
	self := dist.Self(ctx)
	conn, err := self.ListenPacket("peer")
	if err != nil {
		return struct{}{}, err
	}
	to, err := net.ResolveUDPAddr("udp", self.Addrs("peer")[1])
	go func() {
		buf := make([]byte, 8)
		for n := uint64(1); self.Index() == 0; n++ {
			conn.WriteTo(binary.BigEndian.AppendUint64(nil, n), to)
			time.Sleep(2 * time.Millisecond)
		}
		for last := uint64(0); ; {
			if _, _, err := conn.ReadFrom(buf); err != nil {
				return
			}
			n := binary.BigEndian.Uint64(buf)
			if last > 0 && n > last {
				gaps.Add(int64(n - last - 1))
			}
			last = n
		}
	}()
	return struct{}{}, err
}

func countGaps(context.Context, struct{}) (int64, error) { return gaps.Load(), nil }

func startGossip(ctx context.Context, n *dist.Node) error {
	_, err := dist.Call(ctx, n, gossip, struct{}{})
	return err
}

//dist:nodes=2 ports=peer
func TestFaultsLoseDatagrams(t *testing.T) {
	t.Parallel()
	// A step ends after two seconds at the latest, in which a busy machine may have sent nothing.
	for missed := false; !missed; {
		o := replaySteps(t, `{"kind":"loss","nodes":["node-1"],"peers":["node-2"],"args":{"fraction":0.5},"until":{"new":"gap"}}`, func(t *T) {
			c := dist.Require(t)
			if err := errors.Join(startGossip(t.Context(), c.Node(1)), startGossip(t.Context(), c.Node(0))); err != nil {
				t.Fatal(err)
			}
			hasGaps := func(ctx context.Context) bool {
				n, _ := dist.Call(ctx, c.Node(1), countGaps, struct{}{})
				return n > 0
			}
			t.Faults(c, Started(startGossip), Role("gap", func(ctx context.Context) (*dist.Node, error) {
				if opsOn(c.Node(0)) != "" && hasGaps(ctx) {
					return c.Node(1), nil
				}
				return c.Node(0), nil
			}))
			missed = hasGaps(t.Context())
			if spans := private.Get(c).Spans(); len(spans) != 1 || spans[0].To.IsZero() {
				t.Errorf("want one fault that was undone, got %+v", spans)
			}
		})
		if o.misfit && os.Getenv("DIST_NETWORK_FAULTS") == "namespaces" {
			t.Skip(o.failure)
		}
		wantVerdict(t, o, passed, "")
		hits, injected := o.hits[fault.Loss]
		if missed = missed && hits != 0; !injected || hits > 100 && !missed {
			t.Fatalf("the hits are %v, but node-2 has missed nothing:\n%s", o.hits, o.log)
		}
	}
}

//dist:nodes=1 ports=peer group=client
//dist:nodes=2 ports=peer group=db
func TestFaultsInGroup(t *testing.T) {
	t.Parallel()
	body := func(t *T) {
		c := dist.Require(t)
		t.Faults(c.Group("db"), Started(startJournal))
		wantOps(t, c, "", "kill restart cut", "kill restart")
		for _, a := range private.Get(c).Applied() {
			if slices.Contains(a.Op.Peers, "client-1") {
				t.Errorf("%+v reaches out of the group", a.Op)
			}
		}
	}
	wantVerdict(t, replaySteps(t, `
		{"kind":"kill","nodes":["all"]},
		{"healed":true,"kind":"cut","nodes":["db-1"],"peers":["all"],"both":true}`, body), passed, "")
	wantVerdict(t, replaySteps(t, `{"kind":"kill","nodes":["client-1"]}`, body), unusable, "step 1 (at 0s: kill client-1) cannot be executed")
}

// hiddenFaults is T.Faults where distgen cannot see it.
var hiddenFaults func(*T, *dist.Cluster, ...Option)

func init() { hiddenFaults = (*T).Faults }

//dist:nodes=2 ports=peer
func TestFaultsUnprepared(t *testing.T) {
	t.Parallel()
	body := func(t *T) { hiddenFaults(t, dist.Require(t), Started(startJournal)) }
	for _, o := range []outcome{
		tryOnce(t, body), // kills alone could be drawn, but that would quietly test less
		replaySteps(t, `{"kind":"cut","nodes":["node-1"],"peers":["all"]}`, body),
		replaySteps(t, `{"kind":"power-off","nodes":["node-1"]}`, body),
	} {
		if wantVerdict(t, o, unusable, "run go generate; if that does not help"); o.misfit {
			t.Errorf("the plan is blamed: %s", o.failure)
		}
	}
}

//dist:nodes=2
func TestNoStepFollowsACrash(t *testing.T) {
	t.Parallel()
	pause := faultplan.Plan{Seed: 1, Steps: []faultplan.Step{{Kind: fault.Pause, Nodes: []faultplan.Target{"node-1"}}}}
	for _, tc := range []struct {
		name  string
		spec  spec
		ops   string // on node-1
		steps int    // of the outcome's plan
	}{
		{"drawn", spec{plan: faultplan.Plan{Seed: 1}}, "", 0},
		{"replayed", spec{plan: pause, replay: true}, "", 1},
		{"the crash may be known", spec{plan: pause, replay: true, known: []string{"another failure"}}, "pause resume", 1},
	} {
		tc.spec.name, tc.spec.discard = "trial", true
		var ops string
		o := runTrial(t.Context(), t, tc.spec, func(t *T) {
			c := dist.Require(t)
			crash := sync.OnceFunc(func() {
				c.Node(1).Try().Do(t.Context(), resign)
				private.Get(c).AwaitExit(t.Context(), "node-2")
			})
			// Faults looks for the holder of a role before the first step.
			t.Faults(c, Started(idle), Only("pause"), Role("first", func(context.Context) (*dist.Node, error) {
				crash()
				return c.Node(0), nil
			}))
			ops = opsOn(c.Node(0))
		})
		if o.verdict != failed || !strings.Contains(o.failure, "node-2") || ops != tc.ops || len(o.plan.Steps) != tc.steps {
			t.Errorf("%s: %v, with %d steps, and %q on node-1:\n%s", tc.name, o.verdict, len(o.plan.Steps), ops, o.log)
		}
	}
}
