package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/historyfile"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/check/verdict"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/nodeset"
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/gotest/capture"
	"github.com/distkit/dist/internal/gotest/eventually"
	"github.com/distkit/dist/internal/private"
	"github.com/distkit/dist/internal/recording"
	"github.com/distkit/dist/internal/scope"
	"github.com/distkit/dist/internal/unattended"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/network"
)

// A Workload is a set of running clients, and the history of their operations. The test must call
// [Workload.Check].
type Workload struct {
	options
	t      testing.TB
	scope  *scope.Scope
	nodes  []*dist.Node
	faults *fault.Injector
	dial   func(*dist.Node) (any, error)
	gen    generator
	began  time.Time
	ctx    context.Context                 // of the clients until Check
	save   func() (file string, err error) // nil if no artifacts are kept

	callers *unattended.Pool // of the goroutines that call adapters

	replicas atomic.Bool   // an adapter has had the method State
	worked   atomic.Uint32 // the kinds of call that adapters have answered without an error

	// Only the test's goroutine uses these.
	all  []*client
	stop func() // ends the clients that run, and waits for them

	mu       sync.Mutex
	log      oplog.Log
	steps    int // in log
	answers  int
	nextID   int
	pending  map[*client]*oplog.Op
	phase    phase
	served   map[string]*service // by node
	changed  chan struct{}       // closed at the next operation; nil if nobody waits
	broken   error               // what makes the test's own code or setup unusable
	reported bool                // broken has failed the test
	checked  bool                // Check has been called
	excused  bool                // the system does not serve, and damaged files excuse that
	over     bool                // the test may have completed
	result   *check.Conclusion
}

// A phase is what the clients are doing.
type phase int

const (
	injecting  phase = iota // while the test injects faults
	recovering              // after healing
	finishing               // the final read
)

// A service is what a node has done for clients in this phase.
type service struct {
	wrote, read bool
	stalled     bool          // a dequeue has had no answer, and no operation has had one since
	idle        int           // writers that a trial holds back
	failure     string        // the last one
	returned    time.Duration // the last operation of a writer that is no standby
}

// A generator is what differs between workloads. All methods but perform are called with
// Workload.mu held.
type generator interface {
	// next returns the steps of a client's next operation, or nil if it should ask again later.
	next(r *rand.Rand, want intent, adapter any) []oplog.Step
	// perform calls the adapter. It may be abandoned, so it leaves steps alone: store puts the
	// results into them, with Workload.mu held.
	perform(ctx context.Context, adapter any, steps []oplog.Step) (store func(*oplog.Op, *oplog.Symbols), err error)
	// done is told of the operation that has just been appended to l.
	done(l *oplog.Log, op *oplog.Op)

	// finish begins the final read, in which these nodes are expected to answer.
	finish(nodes []string)
	// final is next for the final read.
	final(node string) []oplog.Step
	// progress returns how far the final read is: a count that grows while it gets anywhere.
	progress() (count int, state finality)
}

// An intent is the kind of operation that a client asks for.
type intent int

const (
	anything intent = iota
	onlyRead
	mustRead  // to prove liveness, so it cannot be put off
	mustWrite // likewise
)

// A finality is the state of the final read.
type finality int

const (
	unfinished   finality = iota
	redelivering          // like lacking, but what is missing may take until the Liveness
	lacking               // it is fit to be checked, but what is missing may only be late
	finished
)

// newPrefix returns the beginning of a workload's keys or values. It does not depend on the seed: a
// test that is repeated may find the data of its last run.
func newPrefix() string { return fmt.Sprintf("w%08x-", rand.Uint32()) }

// start returns a running workload, or one that does nothing if it has failed the test.
func start[C any](t testing.TB, c *dist.Cluster, name, model string, dial func(*dist.Node) (C, error), opts []Option, gen func(*options) generator) *Workload {
	t.Helper()
	w := &Workload{t: t, scope: scope.Of(t), ctx: t.Context(), began: time.Now(), stop: func() {}, log: oplog.Log{Workload: name, Model: model, Initial: oplog.Nil}}
	w.callers = unattended.NewPool(func(err error) { w.fail(fmt.Errorf("a node panicked: %w", err)) })
	w.options = options{timeout: time.Second, liveness: 30 * time.Second}
	for _, opt := range opts {
		if w.require(opt != nil, "an option is nil"); opt != nil {
			opt(&w.options)
		}
	}
	w.require(c != nil, "the cluster is nil: pass the result of dist.Require")
	w.require(dial != nil, "the dial function is nil")
	if models := verdict.Models(name); name == "append" || name == "queue" {
		w.require(slices.Contains(models, model), "there is no model %q: use one of %s", model, strings.Join(models, ", "))
	}
	if w.err == nil && w.seed == 0 {
		w.seed, w.err = network.SeedOf(private.Get(c).Test())
	}
	if w.err != nil {
		w.broken = w.err
		w.report()
		return w
	}

	w.nodes, w.faults, w.pending = c.Nodes(), private.Get(c), make(map[*client]*oplog.Op)
	w.faults.KeepSpeedUp(nodeset.Names(w.nodes))
	standbys := w.clients == 0
	w.clients = cmp.Or(w.clients, max(3*len(w.nodes), 8))
	w.gen = gen(&w.options)
	w.dial = func(n *dist.Node) (any, error) {
		adapter, err := dial(n)
		if err == nil {
			if err = checkMethods(adapter, name); err != nil {
				w.fail(err)
			}
			if _, ok := any(adapter).(replica); ok {
				w.replicas.Store(true)
			}
		}
		return adapter, err
	}
	if l := recording.LeaseOf(w.faults.Test()); l != nil {
		w.save = l.Add(name, w.began, w.encode)
	}
	t.Cleanup(w.cleanup)
	if w.scope.Isolated { // the scope of an ordinary test would keep the history
		w.scope.Tally.Expect(w.awaitService)
	}

	// The clients end with the test function, because its cleanups close what they use.
	if w.ctx.Err() != nil {
		w.ctx = context.WithoutCancel(w.ctx)
	}
	if w.addClients(w.clients); standbys {
		w.addStandbys()
	}
	w.run(w.ctx, injecting)
	// A fault that follows at once should meet connections and data.
	if slices.ContainsFunc(w.nodes, (*dist.Node).Running) {
		w.within(w.timeout, func() bool { return w.anyNode(func(s *service) bool { return s.wrote }) })
	}
	w.report()
	return w
}

// awaitService waits until a write has been acknowledged: before that, a fault has nothing to destroy.
func (w *Workload) awaitService() error {
	timeout := eventually.Patiently(w.t, w.liveness, func(ctx context.Context) bool {
		return w.until(ctx, func() bool { return w.checked || w.anyNode(func(s *service) bool { return s.wrote }) }) || ctx.Err() == nil
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.broken != nil:
		w.reported = true
		return finding.Classify(finding.Unusable, w.broken).Mark(fmt.Errorf("workload: %s: %w", w.log.Workload, w.broken))
	case timeout != nil:
		timeout.Signature, timeout.Unserved = "liveness: never served", true
		timeout.Detail = w.refusals("no write")
		return timeout.Mark(fmt.Errorf("workload: %s: liveness: no client completed a write within %s, before any fault (see workload.Liveness and Timeout)%s%s",
			w.log.Workload, timeout.Within, w.lastErrors(), w.lastWords()))
	}
	return nil
}

// firstWrite returns when the first write was acknowledged; ok is false if none was. w.mu is held.
func (w *Workload) firstWrite() (at time.Duration, ok bool) {
	i := slices.IndexFunc(w.log.Ops, func(op oplog.Op) bool { return op.Outcome == oplog.OK && slices.ContainsFunc(op.Steps, writes) })
	if i < 0 {
		return 0, false
	}
	return w.log.Ops[i].Return, true
}

// lastWords has the last lines of the first nodes' logs, each after a newline.
func (w *Workload) lastWords() string {
	const lines = 3
	var b strings.Builder
	for _, n := range w.nodes[:min(len(w.nodes), shownErrors)] {
		for _, line := range engine.Tail(n.Log(), lines) {
			fmt.Fprintf(&b, "\n  %s | %.200s", n.Name(), diagnostics.Printable(line))
		}
	}
	return b.String()
}

func (w *Workload) cleanup() {
	w.t.Helper()
	w.stop()
	w.closeAll()
	w.mu.Lock()
	w.over = true
	checked := w.checked
	w.mu.Unlock()
	if !w.report() && !checked && !w.t.Failed() && !w.t.Skipped() && !scope.Panics(w.t) {
		w.errorf("not checked: the test ended without calling Check")
	}
}

// Await returns a function that waits for n more successful operations. Use it as During in
// [github.com/distkit/dist/nemesis.Options] to hold each fault until clients make progress. If its
// context is done first, it returns an error that lists the clients' last errors.
//
// The function has no timeout of its own, and may be called from any goroutine. It also fails the
// test if n is not positive, if Check has been called, or if -timeout is about to expire.
func (w *Workload) Await(n int) func(context.Context) error {
	return func(ctx context.Context) error {
		w.t.Helper()
		defer w.scope.Waiting(scope.ForAnswers)()
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		ended := errors.New("the clients stopped when the test function returned")
		defer context.AfterFunc(w.ctx, func() { cancel(ended) })()
		late := finding.Finding{Kind: finding.Timeout}.Text("-timeout is about to expire")
		futile := finding.Futile()
		defer context.AfterFunc(w.scope.Futile(), func() { cancel(futile) })()
		go func(timeout <-chan time.Time) {
			select {
			case <-timeout:
				cancel(late)
			case <-ctx.Done():
			}
		}(eventually.BeforeTimeout(w.t))

		w.mu.Lock()
		before := w.answers
		w.mu.Unlock()
		w.until(ctx, func() bool { return w.answers-before >= n || w.checked })

		w.mu.Lock()
		defer w.mu.Unlock() // which keeps the test from completing
		err, fails := ctx.Err(), true
		switch cause := context.Cause(ctx); {
		case w.broken != nil:
			return fmt.Errorf("workload: %s: %w", w.log.Workload, w.broken) // Check reports it
		case n < 1:
			err = errors.New("nothing to wait for: pass Await a positive number")
		case w.checked && err == nil:
			err = errors.New("Check already stopped the clients: end the faults before calling it")
		case !w.checked && w.answers-before >= n:
			return nil
		case cause == late, cause == futile:
			err = cause
		case cause == ended:
			err, fails = fmt.Errorf("%w: %w", ended, err), false
		default:
			fails = false
		}
		err = fmt.Errorf("workload: %s: clients received %d of %d responses: %w%s", w.log.Workload, w.answers-before, n, err, w.lastErrors())
		if fails && !w.over {
			capture.Errorf(w.t, "%v", finding.Classify(finding.Unusable, err).Text(err.Error()))
		}
		return err
	}
}

// until waits for a condition, which is evaluated with w.mu held after each operation, and reports
// whether it came true before ctx ended or the workload broke.
func (w *Workload) until(ctx context.Context, cond func() bool) bool {
	for {
		w.mu.Lock()
		if w.changed == nil {
			w.changed = make(chan struct{})
		}
		ok, broken, changed := cond(), w.broken != nil, w.changed
		w.mu.Unlock()
		if ok || broken || ctx.Err() != nil {
			return ok
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

func (w *Workload) within(limit time.Duration, cond func() bool) bool {
	ctx, cancel := eventually.Context(w.t, limit)
	defer cancel()
	return w.until(ctx, cond)
}

// wake ends the waits of until. w.mu is held.
func (w *Workload) wake() {
	if w.changed != nil {
		close(w.changed)
		w.changed = nil
	}
}

// anyNode reports whether the service of some node is such. w.mu is held.
func (w *Workload) anyNode(such func(*service) bool) bool {
	return slices.ContainsFunc(w.nodes, func(n *dist.Node) bool { return such(w.served[n.Name()]) })
}

// shownErrors is the number of nodes whose last error a message shows.
const shownErrors = 3

// lastErrors has a line, after a newline, for the first nodes on which operations have failed in this
// phase. w.mu is held.
func (w *Workload) lastErrors() string {
	var lines []string
	for _, idle := range []bool{true, false} {
		for _, n := range w.nodes {
			if s := w.served[n.Name()]; s.failure != "" && idle != (s.wrote && s.read) {
				lines = append(lines, fmt.Sprintf("\n  last error on %s: %s", n.Name(), s.failure))
			}
		}
	}
	return strings.Join(lines[:min(len(lines), shownErrors)], "")
}

// fail ends the workload from any goroutine. The test fails at the next report.
func (w *Workload) fail(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.broken = cmp.Or(w.broken, err)
	w.wake()
}

// report fails the test, once, if the workload is broken, and reports whether it is.
func (w *Workload) report() bool {
	w.t.Helper()
	w.mu.Lock()
	err, first := w.broken, !w.reported
	w.reported = err != nil
	w.mu.Unlock()
	if err != nil && first {
		w.errorf("%v", err)
	}
	return err != nil
}

// errorf fails the test for a mistake of its own, unless an error among args says otherwise.
func (w *Workload) errorf(format string, args ...any) {
	w.t.Helper()
	capture.Errorf(w.t, "workload: %s: %v", w.log.Workload, finding.Classify(finding.Unusable, args...).Text(fmt.Sprintf(format, args...)))
}

func (w *Workload) encode() recording.History {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.result != nil {
		return historyfile.Encode(&w.log, w.result.Anomalies, w.result.Verdict.String())
	}
	// Clients may still run, and a read may have seen a write that has not returned.
	l := w.log
	l.Ops, l.Faults = slices.Clip(l.Ops), historyfile.Faults(w.faults, w.began)
	for _, op := range w.pending {
		l.Ops = append(l.Ops, *op)
	}
	return historyfile.Encode(&l, nil, "")
}
