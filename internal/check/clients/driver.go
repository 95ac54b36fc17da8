package clients

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/historyfile"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/recording"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/unattended"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/private"
	"github.com/distkit/dist/internal/text/nodeset"
)

// A Driver is a set of running clients, and the history of their operations.
type Driver struct {
	Options
	Workload
	t      testing.TB
	scope  *scope.Scope
	nodes  []*dist.Node
	faults *fault.Injector
	began  time.Time
	ctx    context.Context                 // the clients' context until Check
	save   func() (file string, err error) // nil if no artifacts are kept

	callers *unattended.Pool // runs the goroutines that call adapters

	replicas    atomic.Bool   // an adapter has had the method State
	adapterType atomic.Value  // the string of typeName, once a dial has succeeded
	worked      atomic.Uint32 // the kinds of call that adapters have answered without an error

	// Only the test's goroutine uses these.
	all     []*client
	stop    func() // stops the running clients, and waits for them
	settled bool   // see settle
	proof   proof

	background background
	targets    map[*dist.Node]*target // does not change
	names      map[*dist.Node]string  // the clients do not call Name, since that would hide a dial that ignores its node

	mu        sync.Mutex
	rec       *Recorder
	log       oplog.Log
	steps     int      // in log
	tried     callKind // the kinds of request that have ended
	nextID    int
	pending   map[*client]*oplog.Op
	reached   scope.Flags          // by node: it has answered in any phase
	listening map[*oplog.Op]string // the methods of the subscriptions that have not returned
	phase     phase
	served    map[string]*service // by node
	reported  bool                // rec.Broken has failed the test
	checked   bool                // Check has been called
	excused   bool                // the system does not serve, and damaged files excuse that
	over      bool                // the test may have completed
	result    *check.Conclusion
}

// A phase is what the clients are doing.
type phase int

const (
	injecting  phase = iota // while the test injects faults
	recovering              // after healing
	finishing               // the final read
)

// A service records what a node has done for clients in the current phase.
type service struct {
	wrote, read bool
	idle        int           // writers that a trial holds back
	failure     string        // the most recent error
	refused     bool          // failure was a definite answer, such as a follower's refusal
	returned    time.Duration // when the last operation of a regular (not standby) writer returned
}

// serves reports whether the node has served a write, or a read.
func (s *service) serves(write bool) bool { return write && s.wrote || !write && s.read }

// Members returns the nodes that get clients. A spare embedded node gets none.
func Members(c *dist.Cluster) []*dist.Node {
	spares := private.Get(c).Spares()
	return slices.DeleteFunc(c.Nodes(), func(n *dist.Node) bool { return slices.Contains(spares, n.Name()) })
}

// Start starts the clients of a workload. It returns once a write is acknowledged, or after one Timeout.
func Start(t testing.TB, c *dist.Cluster, o Options, workload Workload) *Driver {
	t.Helper()
	d := newDriver(t, o, workload)
	d.nodes, d.faults, d.pending = Members(c), private.Get(c), make(map[*client]*oplog.Op)
	d.names = make(map[*dist.Node]string)
	for _, n := range d.nodes {
		d.names[n] = n.Name()
	}
	if !o.AnyNode { // its client may choose a node itself
		d.targets = targetsOf(d.faults.Test(), d.nodes)
	}
	d.faults.KeepSpeedUp(nodeset.Names(d.nodes))
	if l := recording.LeaseOf(scope.Named(d.faults.Test())); l != nil {
		d.save = l.Add(d.Name, d.began, d.encode)
	}
	account.Open(t)
	t.Cleanup(d.cleanup)
	if d.scope.Isolated { // the scope of a scripted test would keep the history
		d.scope.Tally.Expect(scope.Gate{Served: d.awaitService, Lease: d.TTL})
	}

	// The clients end with the test function, because its cleanups close what they use.
	if d.ctx.Err() != nil {
		d.ctx = context.WithoutCancel(d.ctx)
	}
	d.addClients(o.Clients)
	if o.Standbys {
		d.addStandbys()
	}
	d.run(d.ctx, injecting)
	d.startBackground()
	// A fault that is injected right after Start should find connections and data.
	if slices.ContainsFunc(d.nodes, (*dist.Node).Running) {
		d.Within(d.Timeout, func() bool { return d.anyNode(func(s *service) bool { return s.wrote }) })
	}
	d.report()
	return d
}

// Refuse fails the test for a mistake in the arguments of a workload, and returns a Driver that does nothing.
func Refuse(t testing.TB, name string, mistake error) *Driver {
	t.Helper()
	d := newDriver(t, Options{}, Workload{Name: name})
	d.rec.Break(mistake)
	d.report()
	return d
}

func newDriver(t testing.TB, o Options, workload Workload) *Driver {
	d := &Driver{Options: o, Workload: workload, t: t, scope: scope.Of(t), ctx: t.Context(), began: time.Now(), stop: func() {}}
	d.log = oplog.Log{Workload: d.Name, Model: d.Model, Initial: oplog.Nil, TTL: d.TTL, Liveness: d.Liveness}
	d.background.ctx, d.background.cancel = context.WithCancel(context.WithoutCancel(d.ctx))
	d.listening = make(map[*oplog.Op]string)
	d.rec = NewRecorder(d.scope, &d.mu)
	d.callers = unattended.NewPool(d.nodePanicked)
	return d
}

func (d *Driver) cleanup() {
	d.t.Helper()
	d.stop()
	d.closeAll()
	d.mu.Lock()
	d.over = true
	checked := d.checked
	d.mu.Unlock()
	if d.scope.Isolated && !d.settled {
		d.settle(false)
	}
	reported := d.report()
	if reported || checked {
		return
	}
	endedEarly := d.t.Failed() || d.t.Skipped() || scope.Panics(d.t) || simulation.IsAbandoned(d.t.Name())
	if !endedEarly {
		d.errorf("not checked: the test ended without calling Check")
	}
}

// nodePanicked is the unattended.Reporter of the clients.
func (d *Driver) nodePanicked(err error) { d.rec.Break(fmt.Errorf("a node panicked: %w", err)) }

// report fails the test, once, if the workload is broken, and reports whether it is.
func (d *Driver) report() bool {
	d.t.Helper()
	d.mu.Lock()
	err, first := d.rec.Broken, !d.reported
	d.reported = err != nil
	d.mu.Unlock()
	if err != nil && first {
		d.errorf("%v", err)
	}
	return err != nil
}

// errorf fails the test and classifies the failure as a mistake in the test, unless an error among args has its own finding.
func (d *Driver) errorf(format string, args ...any) {
	d.t.Helper()
	capture.Errorf(d.t, "workload: %s: %v", d.Name, finding.Classify(finding.Unusable, args...).Text(fmt.Sprintf(format, args...)))
}

func (d *Driver) encode() recording.History {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.result != nil {
		return historyfile.Encode(&d.log, d.result.Anomalies, d.result.Verdict.String())
	}
	// Clients may still run, and a read may have seen a write that has not returned.
	l := d.log
	l.Ops = slices.Clip(l.Ops)
	d.addFaults(&l)
	for _, op := range d.pending {
		l.Ops = append(l.Ops, *op)
	}
	return historyfile.Encode(&l, nil, "")
}

func (d *Driver) addFaults(l *oplog.Log) {
	l.Faults, l.Skews = historyfile.Faults(d.faults.Spans(), d.began), historyfile.Faults(d.faults.Skews(), d.began)
}
