package execute

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/trial"
)

// A world is the nodes a1, a2 and a3, their clients and their test, in fake time. Its injector is the real one.
type world struct {
	*testing.T
	scope.Pace
	scope.Tally
	Functions
	faults *fault.Injector
	x      *Executor
	began  time.Time
	abort  context.CancelFunc

	stateless bool // the nodes have no files
	virtual   bool
	requests  []string // see proxy
	halted    func() bool
	refusals  map[string]error // of probes, by node

	mu       sync.Mutex
	nodes    map[string]*fakeNode
	events   []string // of the test's functions
	failures []string
	listings int
	unbegun  []trial.Exit // of any node; only actions use it
}

type fakeNode struct {
	pid      int
	exit     fault.Exit
	expected bool
	refuses  bool     // to start, since its files are damaged
	ops      []string // "kill@1s"; without the time if that is 0
}

var names = []string{"a1", "a2", "a3"}

// firesAfter is when a node reaches a trigger on the file "log". It never touches another.
const firesAfter = 4*slowPoll - time.Millisecond

func inWorld(t *testing.T, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, began: time.Now(), nodes: make(map[string]*fakeNode)}
		c := fault.Cluster{
			Executors: map[fault.Layer]fault.Executor{fault.Process: w, fault.Network: w, fault.Disk: w, fault.Clock: w},
			Allow:     func(string) error { return nil },
			Probe:     func(_ context.Context, e fault.Entry) error { return w.refusals[names[e.Targets[0].From]] },
			Exit:      func(node int) fault.Exit { return w.node(names[node]).exit },
			AwaitExit: func(ctx context.Context, _ int) error {
				<-ctx.Done()
				return ctx.Err()
			},
			Inventory: w.inventory,
			Points:    func(int) []string { return nil },
			Proxy:     w.proxy,
			Seed:      func() (uint64, error) { return 1, nil },
			Record:    func(fault.Event) {},
		}
		for _, name := range names {
			c.Nodes = append(c.Nodes, fault.Node{Name: name, Place: fault.InProcess})
			w.nodes[name] = new(fakeNode)
		}
		w.faults = fault.New(c)
		test(w)
	})
}

// prepare makes an Executor, and parses the steps of a JSON list.
func (w *world) prepare(list string) (steps []faultplan.Step) {
	ctx, abort := context.WithCancel(w.Context())
	x, err := New(ctx, Config{Functions: w.Functions, Targets: names, Strict: w.faults, Lenient: w.faults, Nodes: w, Clients: w, Test: w, Virtual: w.virtual, Halted: w.halted})
	if err := errors.Join(err, json.Unmarshal([]byte("["+list+"]"), &steps)); err != nil {
		w.Fatal(err)
	}
	w.x, w.abort = x, abort
	return steps
}

func (w *world) replay(list string) Report {
	steps := w.prepare(list)
	for _, s := range steps {
		if err := w.x.Admit(s); err != nil {
			w.Fatal(err)
		}
	}
	w.x.Replay(steps)
	return w.x.Report()
}

func (w *world) explore(list string, proven ...string) Report {
	steps := w.prepare(list)
	space, _ := w.x.Survey([]string{fault.Kill, fault.KillAt, fault.Truncate})
	w.x.Explore(space, steps, proven)
	return w.x.Report()
}

// want compares a value with its text.
func (w *world) want(what string, got any, want string) {
	w.Helper()
	if fmt.Sprint(got) != want {
		w.Errorf("%s: got %v, want %s", what, got, want)
	}
}

// wantOps checks the ops that were applied to each of the first len(want) nodes.
func (w *world) wantOps(want ...string) {
	w.Helper()
	for i, ops := range want {
		w.want(names[i], strings.Join(w.node(names[i]).ops, " "), ops)
	}
}

func (w *world) stamp(event string) string {
	return strings.TrimSuffix(fmt.Sprint(event, "@", time.Since(w.began)), "@0s")
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) note(event string) { w.locked(func() { w.events = append(w.events, w.stamp(event)) }) }

func (w *world) node(name string) (n fakeNode) {
	w.locked(func() { n = *w.nodes[name] })
	return n
}

func (w *world) crash(node string) { w.locked(func() { w.nodes[node].exit = fault.ExitByCrash }) }

func (w *world) apply(kind, node string) error {
	_, err := w.faults.Apply(w.Context(), fault.Op{Kind: kind, Nodes: []string{node}})
	return err
}

func (w *world) inventory(context.Context, int) fault.Inventory {
	w.locked(func() { w.listings++ })
	if w.stateless {
		return fault.Inventory{}
	}
	return fault.Inventory{Files: map[string]int64{"log": 1}}
}

func (w *world) Execute(_ context.Context, c fault.Change) (r fault.Result, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if c.Op.Args.Files != "idle" {
		r.Hits = 1
	}
	for _, name := range c.Op.Nodes {
		n := w.nodes[name]
		n.ops = append(n.ops, w.stamp(c.Op.Kind))
		switch lifeCycle := c.Kind.LifeCycle; {
		case lifeCycle.Harm == fault.Damaged:
			n.refuses = !n.refuses
		case lifeCycle.Fate == fault.Down && lifeCycle.Armed:
			r.Trigger = w.arm(n, c.Op.Args.Files == "log")
		case lifeCycle.Fate == fault.Down:
			n.exit = fault.ExitByOp
		case lifeCycle.Fate == fault.Restarted:
			if n.refuses {
				return r, fault.Excused(errors.New("bad checksum"))
			}
			n.exit = fault.NoExit
			n.pid++
		}
	}
	return r, nil
}

func (w *world) arm(n *fakeNode, fires bool) fault.Trigger {
	t := new(trigger)
	if fires {
		time.AfterFunc(firesAfter, func() {
			w.locked(func() { n.exit = fault.ExitByFault })
			t.fired.Store(true)
		})
	}
	return t
}

type trigger struct{ fired atomic.Bool }

func (t *trigger) Fired() (fault.Firing, bool) {
	return fault.Firing{Detail: firesAfter}, t.fired.Load()
}
func (t *trigger) Missed() (int64, error) { return 0, errors.New("no such operation") }

func (w *world) Close() error             { return nil }
func (w *world) Running(node string) bool { return w.node(node).exit == fault.NoExit }
func (w *world) PID(node string) int      { return w.node(node).pid }
func (w *world) Limit() (end func())      { return w.Pace.Limit() }

func (w *world) Crashed(node string) bool {
	n := w.node(node)
	return n.exit == fault.ExitByCrash && !n.expected
}

func (w *world) Exit(string) trial.Exit { return trial.Exit{} }

func (w *world) Unbegun(string) []trial.Exit { return w.unbegun }

func (w *world) Confirm(node string) {
	w.note("confirm " + node)
	w.abort()
}

func (w *world) Expect(node string) (done func()) {
	w.locked(func() { w.nodes[node].expected = true })
	return func() {}
}

func (w *world) Counts() (operations, answers int) {
	c := w.Tally.Counts()
	return c.Operations, c.Answers
}

func (w *world) Fail(_ finding.Finding, text string) {
	w.locked(func() { w.failures = append(w.failures, text) })
}

func (w *world) Goexited(what string) { w.Fail(finding.Finding{}, what+" exited its goroutine") }

func (w *world) Patiently(limit time.Duration, wait func(context.Context) bool) error {
	ctx, cancel := context.WithTimeout(w.Context(), limit)
	defer cancel()
	if wait(ctx) {
		return nil
	}
	return errors.New(limit.String())
}

func (w *world) DownWithin(node string, _ time.Duration) bool { return !w.Running(node) }
