package explore

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sys/private"
	"github.com/distkit/dist/internal/testenv"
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
func replaySteps(t *testing.T, steps string, body func(*T)) search.Outcome {
	t.Helper()
	s := trial.Spec{Name: "trial", Replay: true, Discard: true, Plan: faultplan.Plan{Seed: 1}}
	if err := json.Unmarshal([]byte("["+steps+"]"), &s.Plan.Steps); err != nil {
		t.Fatal(err)
	}
	return runTrial(t.Context(), t, s, body)
}

func drawSteps(t *testing.T, body func(*T)) search.Outcome {
	t.Helper()
	return runTrial(t.Context(), t, trial.Spec{Name: "trial", Discard: true, Plan: faultplan.Plan{Seed: 1}}, body)
}

func wantVerdict(t *testing.T, o search.Outcome, v judge.Verdict, failure string) {
	t.Helper()
	if o.Failure.Misfit != nil && v == judge.Passed && strings.Contains(o.Failure.Text, "disk") {
		t.Skip(o.Failure.Text) // this machine has no FUSE
	}
	if o.Verdict != v || !strings.Contains(o.Failure.Text, failure) || v != judge.Passed && !strings.HasPrefix(o.Failure.Text, "faults_linux_test.go:") {
		t.Fatalf("got %v, want %v with %q:\n%s", o.Verdict, v, failure, o.Log)
	}
}

// opsOn returns the kinds of the ops applied to a node, including repairs.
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
func TestFaultsRestartWhatHasCrashed(t *testing.T) {
	testenv.NeedExtended(t)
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
	}), judge.Passed, "")
}

//dist:nodes=3 ports=peer
func TestFaultsAreDrawnAndReplayed(t *testing.T) {
	testenv.NeedExtended(t)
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
	nodes := []string{"node-1", "node-2", "node-3"}
	space := faultplan.Space{Cluster: faultplan.Cluster{Nodes: nodes}, Kinds: map[string][]string{fault.KillAt: nodes}}
	learnsFile := func(s faultplan.Step) bool { return s.Args.Files == faultplan.AnyFile && s.Aim == "" }
	s := trial.Spec{Name: "trial", Discard: true, Plan: faultplan.Plan{Seed: 1}}
	for s.Plan.Seed < 100 && !slices.ContainsFunc(faultplan.Draw(s.Plan.Seed, space), learnsFile) {
		s.Plan.Seed++
	}
	o := runTrial(t.Context(), t, s, body)
	wantVerdict(t, o, judge.Passed, "")
	if !slices.ContainsFunc(o.Plan.Steps, func(s faultplan.Step) bool { return s.Args.Files == "journal-*" }) || o.Hits[fault.KillAt] == 0 {
		t.Fatalf("no step has learned the file, or none has hit: %v, %v", o.Plan.Steps, o.Hits)
	}
	s.Plan, s.Replay = o.Plan, true
	wantVerdict(t, runTrial(t.Context(), t, s, body), judge.Passed, "")
}

//dist:nodes=1
func TestFaultsNoteUnusedDisks(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for _, writes := range []bool{true, false} {
		o := drawSteps(t, func(t *T) {
			c := dist.Require(t)
			if err := c.Node(0).WriteFile(t.Context(), "server.conf", []byte("data = /elsewhere"), 0o600); err != nil {
				t.Fatal(err)
			}
			t.Faults(c, Only("power-off", "kill"), Started(func(ctx context.Context, n *dist.Node) error {
				if writes {
					return startJournal(ctx, n)
				}
				return nil
			}))
		})
		if o.EvidenceItems.Unmet().Has(evidence.Fault.Met("power-off")) {
			t.Skip("this machine has no FUSE")
		}
		if wantVerdict(t, o, judge.Passed, ""); o.EvidenceItems.Unmet().Has(evidence.Disk.Met("")) == writes {
			t.Errorf("the node writes: %v; owed: %v", writes, o.EvidenceItems)
		}
	}
}

//dist:nodes=1
func TestFaultsVerdicts(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	const kill = `{"kind":"kill","nodes":["node-1"]}`
	started := Started(startJournal)
	vacant := func(context.Context) (*dist.Node, error) { return nil, errors.New("no quorum") }
	for _, tc := range []struct {
		steps   string // if "", the steps are random
		opts    []Option
		verdict judge.Verdict
		failure string
	}{
		{kill, []Option{Started(func(context.Context, *dist.Node) error { return errors.New("corrupt") })}, judge.Failed, "the Started function failed on node-1: corrupt"},
		{kill, []Option{Started(func(context.Context, *dist.Node) error { panic("oops") })}, judge.Unusable, "Started function panicked: oops"},
		{kill, nil, judge.Unusable, "pass explore.Started"},
		{kill, []Option{started, Also("kil")}, judge.Unusable, `unknown kind of fault "kil"`},
		{kill, []Option{started, Without("kil")}, judge.Unusable, `unknown kind of fault "kil"`},
		{kill, []Option{started, Without("stop"), Also("stop")}, judge.Unusable, "Only or Also asks for that kind"},
		{kill, []Option{started, Without("compact"), Action("compact", idle)}, judge.Unusable, "actions cannot be excluded"},
		{"", []Option{started, Without("kill", "pause", "power-off", "disk-slow")}, judge.Unusable, "none of the faults can be injected"},
		{kill, []Option{started, Role("node-1", vacant)}, judge.Unusable, "choose another name"},
		{kill, []Option{started, Role("leader", vacant)}, judge.Unknown, "no node ever had the role leader: no quorum"},
		{`{"kind":"kill","nodes":["leader"]}`, []Option{started}, judge.Unusable, `step 1 (at 0s: kill the leader) cannot be executed`},
		{`{"kind":"cut","nodes":["all"],"peers":["all"]}`, []Option{started}, judge.Unusable, "a single node has no links"},
		{"", []Option{started, Only("cut", "replace", "failpoint")}, judge.Unusable, "none of the faults can be injected"},
		{"", []Option{started, Only("preempt"), Action("compact", idle)}, judge.Unusable, "preempt: the node is not instrumented"},
	} {
		body := func(t *T) { t.Faults(dist.Require(t), tc.opts...) }
		if tc.steps == "" {
			wantVerdict(t, drawSteps(t, body), tc.verdict, tc.failure)
		} else {
			wantVerdict(t, replaySteps(t, tc.steps, body), tc.verdict, tc.failure)
		}
	}
}

//dist:nodes=3 ports=peer
func TestFaultsOfEveryKind(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	s := trial.Spec{Name: "trial", Replay: true, Discard: true, Plan: faultplan.Plan{Seed: 1}}
	for _, kind := range faultplan.Kinds() {
		if kind == fault.Failpoint || kind == fault.Preempt || kind == fault.Loss || kind == fault.Action { // two need a special build; the others have tests of their own
			continue
		}
		if fault.Lookup(kind).Needs&fault.NeedProxy != 0 { // these need traffic: see e2e/simulation
			continue
		}
		step := faultplan.Step{Healed: true, Kind: kind, Nodes: []faultplan.Target{"node-2"}, Args: faultplan.Example(kind, nil)}
		if faultplan.OnLinks(kind) {
			step.Peers = []faultplan.Target{faultplan.All}
		}
		s.Plan.Steps = append(s.Plan.Steps, step)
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
	if o.Failure.Misfit != nil {
		t.Skip(o.Failure.Text) // this machine cannot do them all
	}
	wantVerdict(t, o, judge.Passed, "")
	for _, step := range s.Plan.Steps {
		if _, injected := o.Hits[step.Kind]; !injected {
			t.Errorf("%s was not injected:\n%s", step.Kind, o.Log)
		}
	}
}

// gaps counts the datagrams of gossip that this node has missed.
var gaps atomic.Int64

// gossip makes the first node send numbered datagrams to the second, until the process exits.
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
	// A step waits two seconds at most, in which a busy machine may send nothing, so the plan has several.
	// Once node-2 has missed a datagram, the role keeps changing hands, and the remaining steps are short.
	const step = `{"healed":true,"kind":"loss","nodes":["node-1"],"peers":["node-2"],"args":{"fraction":0.5},"until":{"new":"gap"}}`
	steps := slices.Repeat([]string{step}, 10)
	o := replaySteps(t, strings.Join(steps, ","), func(t *T) {
		c := dist.Require(t)
		if err := errors.Join(startGossip(t.Context(), c.Node(1)), startGossip(t.Context(), c.Node(0))); err != nil {
			t.Fatal(err)
		}
		hasGaps := func(ctx context.Context) bool {
			n, _ := dist.Call(ctx, c.Node(1), countGaps, struct{}{})
			return n > 0
		}
		var handovers atomic.Int32
		t.Faults(c, Started(startGossip), Role("gap", func(ctx context.Context) (*dist.Node, error) {
			if opsOn(c.Node(0)) != "" && hasGaps(ctx) {
				return c.Node(int(handovers.Add(1) % 2)), nil
			}
			return c.Node(0), nil
		}))
		if !hasGaps(t.Context()) {
			t.Error("node-2 has missed nothing")
		}
		spans := private.Get(c).Spans()
		if len(spans) != len(steps) {
			t.Errorf("want %d faults, got %+v", len(steps), spans)
		}
		for _, s := range spans {
			if s.To.IsZero() {
				t.Errorf("%+v was not undone", s)
			}
		}
	})
	if o.Failure.Misfit != nil && os.Getenv("DIST_NETWORK_FAULTS") == "namespaces" {
		t.Skip(o.Failure.Text)
	}
	wantVerdict(t, o, judge.Passed, "")
	if o.Hits[fault.Loss] == 0 {
		t.Errorf("the hits are %v, although node-2 has missed datagrams:\n%s", o.Hits, o.Log)
	}
}

//dist:nodes=1 ports=peer group=client
//dist:nodes=2 ports=peer group=db
func TestFaultsInGroup(t *testing.T) {
	testenv.NeedExtended(t)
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
		{"healed":true,"kind":"cut","nodes":["db-1"],"peers":["all"],"both":true}`, body), judge.Passed, "")
	wantVerdict(t, replaySteps(t, `{"kind":"kill","nodes":["client-1"]}`, body), judge.Unusable, "step 1 (at 0s: kill client-1) cannot be executed")
}

// hiddenFaults is T.Faults where distgen cannot see it.
var hiddenFaults func(*T, *dist.Cluster, ...Option)

func init() { hiddenFaults = (*T).Faults }

//dist:nodes=2 ports=peer
func TestFaultsUnprepared(t *testing.T) {
	t.Parallel()
	body := func(t *T) { hiddenFaults(t, dist.Require(t), Started(startJournal)) }
	for _, o := range []search.Outcome{
		tryOnce(t, body), // kills alone could be drawn, but that would quietly test less
		replaySteps(t, `{"kind":"cut","nodes":["node-1"],"peers":["all"]}`, body),
		replaySteps(t, `{"kind":"power-off","nodes":["node-1"]}`, body),
	} {
		if wantVerdict(t, o, judge.Unusable, "run go generate; if that does not help"); o.Failure.Misfit != nil {
			t.Errorf("the plan is blamed: %s", o.Failure.Text)
		}
	}
}

//dist:nodes=2
func TestNoStepFollowsACrash(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	const pause = `{"kind":"pause","nodes":["node-1"]}`
	var ops string // on node-1
	body := func(t *T) {
		c := dist.Require(t)
		defer func() { ops = opsOn(c.Node(0)) }()
		crash := sync.OnceFunc(func() {
			c.Node(1).Try().Do(t.Context(), resign)
			private.Get(c).AwaitExit(t.Context(), "node-2")
		})
		// Faults looks for the holder of a role before the first step.
		t.Faults(c, Started(idle), Only("pause"), Role("first", func(context.Context) (*dist.Node, error) {
			crash()
			return c.Node(0), nil
		}))
	}
	want := func(o search.Outcome, v judge.Verdict, wantOps string, steps int) {
		t.Helper()
		if o.Verdict != v || !strings.Contains(o.Failure.Text, "node-2") || ops != wantOps || len(o.Plan.Steps) != steps {
			t.Errorf("%v, with %d steps, and %q on node-1:\n%s", o.Verdict, len(o.Plan.Steps), ops, o.Log)
		}
	}
	want(tryOnce(t, body), judge.Failed, "", 0)
	o := replaySteps(t, pause, body)
	want(o, judge.Failed, "", 1)
	s := trial.Spec{Plan: o.Plan, Replay: true, Discard: true, Known: finding.Set{{Signature: "another failure"}}}
	want(runTrial(t.Context(), t, s, body), judge.Failed, "", 1)
	s.Known = finding.Set{o.Failure.Identity}
	want(runTrial(t.Context(), t, s, body), judge.Known, "pause resume", 1)
}

//dist:nodes=1 group=db ports=peer
//dist:nodes=1 group=api ports=peer
func TestUnusedLinksAreGaps(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	o := drawSteps(t, func(t *T) {
		t.Faults(dist.Require(t).Group("api"), Only("cut"), Started(func(context.Context, *dist.Node) error { return nil }))
	})
	if wantVerdict(t, o, judge.Passed, ""); !slices.ContainsFunc(o.EvidenceItems.Unmet(), func(i evidence.Item) bool { return i.Name() == "link:db-1" }) {
		t.Errorf("api-1 never dials db-1, and the trial owes %v", o.EvidenceItems)
	}
}

//dist:nodes=1
func TestFaultsNoticeGoexit(t *testing.T) {
	t.Parallel()
	for want, exit := range map[judge.Verdict]func(*T){
		judge.Unusable: func(*T) { runtime.Goexit() },
		judge.Failed:   func(t *T) { t.Fatal("the goroutine ends") },
	} {
		o := replaySteps(t, `{"kind":"kill","nodes":["all"]}`, func(t *T) {
			t.Faults(dist.Require(t), Started(func(context.Context, *dist.Node) error {
				exit(t)
				return nil
			}))
		})
		if wantVerdict(t, o, want, "the goroutine"); len(o.Failures) != 1 {
			t.Errorf("want one failure:\n%s", o.Log)
		}
	}
}
