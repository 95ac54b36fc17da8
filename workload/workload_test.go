package workload_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/check/verdict"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/workload"
)

// starter starts a workload with an adapter.
type starter func(t testing.TB, c *dist.Cluster, a any, opts ...workload.Option) *workload.Workload

func register(t testing.TB, c *dist.Cluster, a any, opts ...workload.Option) *workload.Workload {
	return workload.Register(t, c, dial[workload.RegisterClient](a), opts...)
}

func set(t testing.TB, c *dist.Cluster, a any, opts ...workload.Option) *workload.Workload {
	return workload.Set(t, c, dial[workload.SetClient](a), opts...)
}

func appends(level workload.Isolation) starter {
	return func(t testing.TB, c *dist.Cluster, a any, opts ...workload.Option) *workload.Workload {
		return workload.Append(t, c, level, dial[workload.AppendClient](a), opts...)
	}
}

func queue(g workload.Guarantee) starter {
	return func(t testing.TB, c *dist.Cluster, a any, opts ...workload.Option) *workload.Workload {
		return workload.Queue(t, c, g, dial[workload.QueueClient](a), opts...)
	}
}

// short is for tests that wait until the Liveness limit expires.
var short = workload.Liveness(time.Second)

func TestVerdicts(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for _, test := range []struct {
		name, bug string
		start     starter
		want      []string
	}{
		{"register", "", register, nil},
		{"stale read", "stale read", register, []string{"invalid (register", "on node-"}},
		{"no swap", "no swap", register, []string{"not checked: all", "no such command"}},
		{"set", "", set, nil},
		{"lost add", "lose", set, []string{"lost element"}},
		{"corrupt element", "corrupt", set, []string{"never-written element"}},
		{"serializable", "", appends(workload.StrictSerializable), nil},
		{"snapshot isolation", "write skew", appends(workload.SnapshotIsolation), nil},
		{"write skew", "write skew", appends(workload.Serializable), []string{"G2-item", "-workload append -model serializable"}},
		{"lost append", "lose", appends(workload.ReadCommitted), []string{"lost append"}},
		{"queue", "", queue(workload.ExactlyOnceOrdered), nil},
		{"lost message", "lose", queue(workload.AtLeastOnce), []string{"lost message"}},
		{"allowed loss", "lose", queue(workload.AtMostOnce), nil},
		{"duplicate", "duplicate", queue(workload.ExactlyOnce), []string{"duplicated message"}},
		{"allowed duplicate", "duplicate", queue(workload.AtLeastOnce), nil},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c, j := dist.Require(t, dist.Nodes(2)), &judge{TB: t}
			var opts []workload.Option
			if test.want != nil {
				opts = append(opts, short)
			}
			w := test.start(j, c, adapter{c.Node(0), test.bug}, opts...)
			if err := w.Await(600)(t.Context()); err != nil {
				t.Error(err)
			}
			w.Check()
			j.want(test.want...)
			if test.want == nil && !strings.Contains(j.logs.String(), "valid: checked") {
				t.Error("the log does not say what was checked")
			}
		})
	}
}

//dist:nodes=1
func TestOldData(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c := dist.Require(t)
	a := adapter{primary: c.Node(0)}
	// The set's elements are old messages to the queue.
	for _, start := range []starter{register, appends(workload.Serializable), set} {
		first, second := start(t, c, a, workload.Seed(1)), start(t, c, a, workload.Seed(1))
		first.Check()
		second.Check()
	}
	queue(workload.ExactlyOnceOrdered)(t, c, a).Check()

	j := &judge{TB: t}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for range 2 {
		w := queue(workload.AtLeastOnce)(j, c, a)
		go func() {
			w.Await(1 << 30)(ctx) // until it breaks
			cancel()
		}()
	}
	<-ctx.Done()
	j.want("its own queue")
}

// After Check has begun, a lagging adapter returns an empty list for the first read of each key.
type lagging struct {
	adapter
	checking *atomic.Bool
	read     *sync.Map
}

func (l lagging) Transact(ctx context.Context, ops []workload.Op) error {
	if len(ops) == 1 && ops[0].Read && l.checking.Load() {
		if _, again := l.read.LoadOrStore(ops[0].Key, true); !again {
			return nil
		}
	}
	return l.adapter.Transact(ctx, ops)
}

//dist:nodes=1
func TestStaleFinalRead(t *testing.T) {
	t.Parallel()
	c := dist.Require(t)
	a := lagging{adapter{primary: c.Node(0)}, new(atomic.Bool), new(sync.Map)}
	w := appends(workload.Serializable)(t, c, a)
	if err := w.Await(300)(t.Context()); err != nil {
		t.Error(err)
	}
	a.checking.Store(true)
	w.Check()
}

//dist:nodes=1
func TestBacklogBeforeFaults(t *testing.T) {
	t.Parallel()
	c := dist.Require(t)
	a := adapter{primary: c.Node(0)}
	w := queue(workload.AtLeastOnce)(t, c, a, workload.Timeout(time.Minute))
	if items, err := a.Elements(t.Context()); err != nil || len(items) < 30 {
		t.Errorf("a fault would find %d messages (%v)", len(items), err)
	}
	w.Check()
}

func TestConvergence(t *testing.T) {
	t.Parallel()
	for bug, want := range map[string][]string{"": nil, "corrupt": {"convergence: nodes at the same position have different state", "node-2 at", "the history itself has no anomaly"}} {
		t.Run(bug, func(t *testing.T) {
			c, j := dist.Require(t, dist.Nodes(2)), &judge{TB: t}
			workload.Set(j, c, func(n *dist.Node) (workload.SetClient, error) {
				return replicated{adapter{primary: c.Node(0)}, adapter{c.Node(1), bug}, n}, nil
			}).Check()
			if j.want(want...); want == nil && !strings.Contains(j.logs.String(), "2 nodes converged") {
				t.Error("the nodes were not compared")
			}
		})
	}
}

// A hooked adapter calls before at the start of each operation.
type hooked struct {
	workload.RegisterClient
	before func(write bool) error
	closed func()
}

func (h hooked) Get(ctx context.Context, key string) (string, error) {
	if err := h.before(false); err != nil {
		return "", err
	}
	return h.RegisterClient.Get(ctx, key)
}

func (h hooked) Put(ctx context.Context, key, value string) error {
	if err := h.before(true); err != nil {
		return err
	}
	return h.RegisterClient.Put(context.WithoutCancel(ctx), key, value)
}

func (h hooked) Close() error {
	if h.closed != nil {
		h.closed()
	}
	return nil
}

func TestNoRecovery(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for bug, want := range map[string]string{"": "the last fault: node-2 paused", "stale read": "node-2 paused"} {
		t.Run(bug, func(t *testing.T) {
			t.Parallel()
			c, j := dist.Require(t, dist.Nodes(2)), &judge{TB: t}
			c.Node(1).Pause() // first, or the stale read that is reported may precede it
			var stuck atomic.Bool
			w := register(j, c, hooked{RegisterClient: adapter{c.Node(0), bug}, before: func(write bool) error {
				if write && stuck.Load() {
					return fmt.Errorf("no leader: %w", history.ErrNotDone)
				}
				return nil
			}}, short)
			w.Await(500)(t.Context())
			stuck.Store(true)
			w.Check()
			j.want("liveness: no client completed a write within 1s", want)
			if got := strings.Contains(j.failures.String(), "invalid ("); got != (bug != "") {
				t.Errorf("reported as invalid: %v", got)
			}
		})
	}
}

//dist:nodes=2
func TestEveryNode(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c := dist.Require(t)
	standby := func(n *dist.Node) (workload.RegisterClient, error) {
		if n.Index() == 0 {
			return nil, errors.New("a standby")
		}
		return adapter{primary: n}, nil
	}
	j := &judge{TB: t}
	workload.Register(j, c, standby, workload.Clients(1), workload.Timeout(200*time.Millisecond)).Check()
	if j.want(); !strings.Contains(j.logs.String(), "node-1 never served") {
		t.Error("the log does not name the standby")
	}
	if got := scope.Of(t).Tally.Counts().Reached; !maps.Equal(got, map[string]bool{"node-1": false, "node-2": true}) {
		t.Errorf("a search would be told that these nodes have answered: %v", got)
	}

	j = &judge{TB: t}
	workload.Register(j, c, standby, workload.EveryNode(), short).Check()
	j.want("liveness: no client completed", "last error on node-1: dial: a standby")
}

//dist:nodes=2 ports=client
func TestDialIgnoresItsNode(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c := dist.Require(t)
	primary := adapter{primary: c.Node(0)}
	for name, test := range map[string]struct {
		use  func(*dist.Node)
		opts []workload.Option
		want []string
	}{
		"ignores it":          {use: func(*dist.Node) {}, want: []string{"not checked: ", "[dial:node-2]"}},
		"may ignore it":       {use: func(*dist.Node) {}, opts: []workload.Option{workload.AnyNode()}},
		"takes its address":   {use: func(n *dist.Node) { n.Addr("client") }},
		"takes its name":      {use: func(n *dist.Node) { n.Name() }},
		"takes all addresses": {use: func(*dist.Node) { c.Addrs("client") }},
	} {
		t.Run(name, func(t *testing.T) {
			j := &judge{TB: t}
			workload.Register(j, c, func(n *dist.Node) (workload.RegisterClient, error) {
				test.use(n)
				return primary, nil
			}, test.opts...).Check()
			j.want(test.want...)
		})
	}
}

//dist:nodes=1
func TestStandbyWriters(t *testing.T) {
	t.Parallel()
	c := dist.Require(t)
	const writers = 5 // of 8 clients
	var writes atomic.Int32
	freed := make(chan struct{})
	began, timeout := time.Now(), 2*time.Second
	workload.Register(t, c, dial[workload.RegisterClient](hooked{RegisterClient: adapter{primary: c.Node(0)}, before: func(write bool) error {
		if !write {
			return nil
		}
		if writes.Add(1) == writers+1 {
			if waited := time.Since(began); waited > timeout {
				t.Errorf("no writer has stepped in for %v", waited)
			}
			close(freed)
		}
		<-freed
		return nil
	}}), workload.Timeout(timeout)).Check()
}

// Writes that hang take effect after Check has given up on them, while other clients go on.
//
//dist:nodes=1
func TestAdapterHangs(t *testing.T) {
	t.Parallel()
	c, j := dist.Require(t), &judge{TB: t}
	var dials, writes, open atomic.Int32
	late, never := make(chan struct{}), make(chan struct{})
	w := workload.Register(j, c, func(n *dist.Node) (workload.RegisterClient, error) {
		if dials.Add(1) == 1 {
			<-never
			return nil, errors.New("too late")
		}
		open.Add(1)
		return hooked{adapter{primary: n}, func(write bool) error {
			if write {
				switch writes.Add(1) {
				case 5:
					<-late
				case 6:
					<-never
					return errors.New("too late")
				}
			}
			return nil
		}, func() { open.Add(-1) }}, nil
	}, workload.Clients(8), workload.Timeout(100*time.Millisecond))
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if dials.Load() < 8+2 {
			t.Error("the clients have not dialled again")
		}
	})
	close(late)
	w.Check()
	j.want()
	if !regexp.MustCompile(` ([2-9]|\d\d+) indeterminate`).MatchString(j.logs.String()) {
		t.Error("the writes are not indeterminate")
	}
	close(never)
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if n := open.Load(); n != 0 {
			t.Errorf("%d adapters are open", n)
		}
	})
}

type (
	closeWithoutResult struct{ adapter }
	closeOnPointer     struct{ adapter }
	otherState         struct{ adapter }
	otherSwap          struct{ adapter }
	nodePanics         struct{ adapter }
)

func (closeWithoutResult) Close()                                   {}
func (*closeOnPointer) Close() error                                { return nil }
func (otherState) State(context.Context) (int, string, error)       { return 0, "", nil }
func (otherSwap) CompareAndSwap(key, old, new string) (bool, error) { return false, nil }

func (a nodePanics) Put(ctx context.Context, _, _ string) error {
	a.call(ctx, request{Do: "panic"})
	return nil
}

//dist:nodes=1
func TestMisuse(t *testing.T) {
	t.Parallel()
	c := dist.Require(t)
	a := adapter{primary: c.Node(0)}
	for want, use := range map[string]func(testing.TB){
		"a method `Close() error`":       func(t testing.TB) { register(t, c, closeWithoutResult{a}).Check() },
		"return a *workload_test.closeO": func(t testing.TB) { set(t, c, closeOnPointer{a}).Check() },
		"method State of":                func(t testing.TB) { set(t, c, otherState{a}).Check() },
		"method CompareAndSwap of":       func(t testing.TB) { register(t, c, otherSwap{a}).Check() },
		"neither a client nor an error":  func(t testing.TB) { register(t, c, (*closeOnPointer)(nil)).Check() },
		"the adapter panicked":           func(t testing.TB) { register(t, c, hooked{}).Check() },
		"a node panicked":                func(t testing.TB) { register(t, c, nodePanics{a}).Check() },
		"without calling Check":          func(t testing.TB) { register(t, c, a) },
		"Clients(0)":                     func(t testing.TB) { register(t, c, a, workload.Clients(0)).Check() },
		"Timeout(0s)":                    func(t testing.TB) { register(t, c, a, workload.Timeout(0)).Await(1)(t.Context()) },
		"the cluster is nil":             func(t testing.TB) { register(t, nil, a).Check() },
		`no model "acid"`:                func(t testing.TB) { appends("acid")(t, c, a).Check() },
		"pass Await a positive number":   func(t testing.TB) { register(t, c, a).Await(0)(t.Context()) },
		"Check was already called": func(t testing.TB) {
			w := register(t, c, a)
			w.Check()
			w.Check()
		},
		"Check already stopped the clients": func(t testing.TB) {
			w := register(t, c, a)
			w.Check()
			w.Await(1)(t.Context())
		},
	} {
		j := &judge{TB: t}
		use(j)
		j.want(want)
	}
}

func TestConstantsAreTheModels(t *testing.T) {
	for name, constants := range map[string]string{
		"append": fmt.Sprintln(workload.ReadUncommitted, workload.ReadCommitted, workload.RepeatableRead, workload.SnapshotIsolation, workload.Serializable, workload.StrictSerializable),
		"queue":  fmt.Sprintln(workload.AtLeastOnce, workload.AtMostOnce, workload.ExactlyOnce, workload.AtLeastOnceOrdered, workload.AtMostOnceOrdered, workload.ExactlyOnceOrdered),
	} {
		if got, want := slices.Sorted(strings.FieldsSeq(constants)), slices.Sorted(slices.Values(verdict.Models(name))); !slices.Equal(got, want) {
			t.Errorf("%s: the constants are %q, the models %q", name, got, want)
		}
	}
}

//dist:nodes=2
func TestCheckInCleanup(t *testing.T) {
	t.Parallel()
	c := dist.Require(t)
	t.Cleanup(register(t, c, adapter{primary: c.Node(0)}).Check)
	c.Node(0).Pause()
	c.Node(1).Kill() // and stays down
}

//dist:nodes=1
func TestSavedHistory(t *testing.T) {
	t.Parallel()
	c, j := dist.Require(t), &judge{TB: t}
	w := register(j, c, adapter{c.Node(0), "stale read"})
	c.Node(0).Pause()
	c.Node(0).Resume()
	w.Await(500)(t.Context())
	w.Check()
	j.want("go tool distkit check -workload register ")
	_, word, _ := strings.Cut(strings.TrimSpace(j.failures.String()), "-workload register ")
	name := strings.Trim(word, "'")
	if name == word && strings.Contains(name, " ") {
		t.Errorf("the path %s is not quoted", name)
	}

	l, anomalies := load(t, name)
	if got := verdict.Check(t.Context(), l); got.Verdict != check.Invalid || len(anomalies) == 0 {
		t.Errorf("the saved history is %v, with %d anomalies", got.Verdict, len(anomalies))
	}
	if len(l.Faults) != 1 || l.Faults[0].Text != "node-1 paused" || !slices.ContainsFunc(l.Ops, func(op oplog.Op) bool { return op.Call > l.Faults[0].To }) {
		t.Errorf("faults: %v", l.Faults)
	}
	rec, err := events.Open(filepath.Join(filepath.Dir(name), events.FileName))
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(rec.Events, func(e events.Event) bool {
		return e.Kind == events.History && e.Test == t.Name() && e.File == filepath.Base(name) && e.What == "register" && e.Outcome == "invalid"
	}) {
		t.Error("no event announces the file")
	}
}

// A silent adapter does not respond during an outage, and counts the dequeues attempted in that time.
type silent struct {
	adapter
	outage             *atomic.Bool
	enqueues, dequeues *atomic.Int32
}

func (s silent) Enqueue(ctx context.Context, message string) error {
	if s.outage.Load() {
		s.outage.Store(s.enqueues.Add(1) < 40)
		return errors.New("timeout")
	}
	return s.adapter.Enqueue(ctx, message)
}

func (s silent) Dequeue(ctx context.Context) (string, error) {
	if s.outage.Load() {
		s.dequeues.Add(1)
		return "", errors.New("timeout")
	}
	return s.adapter.Dequeue(ctx)
}

//dist:nodes=1
func TestOutageExcusesFewMessages(t *testing.T) {
	t.Parallel()
	const clients = 6
	c := dist.Require(t)
	a := silent{adapter{primary: c.Node(0)}, new(atomic.Bool), new(atomic.Int32), new(atomic.Int32)}
	w := queue(workload.AtLeastOnce)(t, c, a, workload.Clients(clients), workload.Timeout(time.Minute))
	a.outage.Store(true)
	if err := w.Await(2 * clients)(t.Context()); err != nil {
		t.Fatal(err)
	}
	// Responses that were already in flight may let each client try once more.
	if n := a.dequeues.Load(); n > 2*clients {
		t.Errorf("%d dequeues have had no answer, beside %d enqueues", n, a.enqueues.Load())
	}
	w.Check()
}
