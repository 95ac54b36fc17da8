package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/failure/catch"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/failure/unattended"
)

// A History records the operations of clients and their results. It is safe for concurrent use.
type History[In, Out comparable] struct {
	t     testing.TB
	scope *scope.Scope
	began time.Time
	owner string          // the goroutine that called New
	ctx   context.Context // canceled by Stop
	stop  context.CancelFunc
	work  sync.WaitGroup
	saved atomic.Bool // the history is registered with the test's artifacts
	begun sync.Once   // run by the first client or operation

	logging sync.Mutex
	over    bool // the History's cleanup has run

	mu       sync.Mutex
	rec      *clients.Recorder
	traffic  traffic // counts the clients' operations
	total    traffic // also counts single operations (History.Read and History.Write)
	panics   panics
	liveness time.Duration
	clients  []*worker[In, Out]
	late     bool // Clients was called in a cleanup
	all      check.History[In, Out]
	exported []Operation[In, Out] // a prefix of all, so that polling Operations is cheap
	found    findings[In, Out]
	singles  map[int]*Operation[In, Out] // single operations in progress, by client ID; nil until Read or Write is called
	failed   []failure[In]               // the first failed reads and refused writes, which all omits; only for the saved history
	doubted  []check.Op[In, Out]         // writes marked ErrNotDone whose error suggests that they may have taken effect
	doubt    error                       // the error of the first doubted write
}

// An Operation is one read or write.
type Operation[In, Out comparable] struct {
	Client int // negative for History.Read and History.Write
	In     In
	Out    Out           // valid only if Known
	Write  bool          // recorded by Write, not Read
	Known  bool          // it succeeded; otherwise its outcome is indeterminate
	Call   time.Duration // start time, since New
	Return time.Duration // end time, since New; valid only if Known
}

func (o Operation[In, Out]) String() string {
	if !o.Known {
		return fmt.Sprintf("client %d: %+v, called at %v and never returned", o.Client, o.In, o.Call.Round(time.Microsecond))
	}
	return fmt.Sprintf("client %d: %+v → %+v, from %v to %v", o.Client, o.In, o.Out, o.Call.Round(time.Microsecond), o.Return.Round(time.Microsecond))
}

// New returns an empty History. Its clients stop when t ends, if not before.
func New[In, Out comparable](t testing.TB) *History[In, Out] {
	h := &History[In, Out]{t: t, scope: scope.Of(t), began: time.Now(), liveness: clients.DefaultLiveness}
	h.panics.ofClient = make(chan struct{})
	h.rec = clients.NewRecorder(h.scope, &h.mu)
	t.Helper()
	h.owner = stack.ID()
	h.ctx, h.stop = context.WithCancel(context.WithoutCancel(t.Context()))
	account.Open(t)
	h.offer()
	t.Cleanup(func() {
		t.Helper()
		h.logging.Lock()
		h.over = true
		h.logging.Unlock()
		h.Stop()
		h.requireEvidence()
	})
	return h
}

// Clients starts n clients that call do in a loop until [Linearizable] or [History.Stop] is called,
// or the test function returns. That also cancels do's context. Clients may be called in a cleanup.
// Calling it after Stop fails the test.
//
// The test never sees a client's errors, so a node crash or a panic in a function on a node fails
// the test, however do handles the error. So does a panic of do.
//
// In a trial of explore.Run, clients that are running must be served before the faults begin, and again after they
// have healed: see [History.Liveness].
func (h *History[In, Out]) Clients(n int, do func(context.Context, *Client[In, Out])) {
	h.t.Helper()
	h.begun.Do(h.offer)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ctx.Err() != nil {
		failf(h.t, mistake, "history: Clients: the history is already stopped, so these clients would never run: start them before Stop and Linearizable, or use a new history")
		return
	}
	first := len(h.clients)
	if first == 0 && n > 0 && h.scope.Isolated { // only in a trial: the scope of a scripted test would keep the history in memory
		h.scope.Tally.Expect(scope.Gate{Served: h.awaitService, Recovered: h.awaitRecovery})
	}
	for id := first; id < first+n; id++ {
		w := &worker[In, Out]{id: id, do: do, idle: make(chan *Client[In, Out], 1)}
		w.idle <- &Client[In, Out]{ID: id, h: h, w: w}
		h.clients = append(h.clients, w)
	}
	h.late = h.t.Context().Err() != nil
	h.run(h.clients[first:])
}

// A worker is the History's internal state for one Client.
type worker[In, Out comparable] struct {
	id      int
	do      func(context.Context, *Client[In, Out])
	idle    chan *Client[In, Out] // holds the client while no goroutine runs it
	waiting atomic.Bool           // an operation is in progress

	// Guarded by History.mu.
	failed   error
	failedAt time.Duration
}

// run runs the clients until Stop or the returned pause function is called. If the test function is still running,
// the clients also stop when it returns, because its cleanups close their resources. h.mu must be held when calling
// run, but not when calling pause.
func (h *History[In, Out]) run(clients []*worker[In, Out]) (pause func()) {
	if h.ctx.Err() != nil {
		return func() {}
	}
	parent := h.t.Context()
	if parent.Err() != nil {
		parent = h.ctx
	}
	ctx, cancel := context.WithCancel(parent)
	context.AfterFunc(h.ctx, cancel)
	var wg sync.WaitGroup
	for _, w := range clients {
		h.traffic.running++
		work := func() {
			select {
			case <-ctx.Done():
			case c := <-w.idle:
				defer func() { w.idle <- c }()
				unattended.Do(ctx, h.nodePanicked, func(ctx context.Context) {
					for c.ctx = ctx; ctx.Err() == nil && h.ctx.Err() == nil; c.N++ {
						w.do(ctx, c)
					}
				})
			}
		}
		wg.Go(func() { catch.Call(work, h.leave) })
	}
	h.work.Go(wg.Wait)
	return func() {
		cancel()
		wg.Wait()
	}
}

// running reports whether clients may still begin operations.
func (h *History[In, Out]) running() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.ctx.Err() == nil && (h.late || h.t.Context().Err() == nil)
}

// Stop stops the clients and waits for them to return.
func (h *History[In, Out]) Stop() {
	h.t.Helper()
	h.mu.Lock()
	h.stop()
	h.mu.Unlock()
	h.awaitClients()
	h.report()
}

// Operations returns the operations so far in completion order, omitting failed reads and rejected
// writes.
func (h *History[In, Out]) Operations() []Operation[In, Out] {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, o := range h.all.Ops[len(h.exported):] {
		h.exported = append(h.exported, Operation[In, Out](o))
	}
	return slices.Clip(h.exported)
}

// snapshot returns the history so far. The caller must not modify the operations.
func (h *History[In, Out]) snapshot() check.History[In, Out] {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.all
}

// A Client records a History's operations on one goroutine.
type Client[In, Out comparable] struct {
	ID int // from 0
	N  int // the number of earlier calls to its function

	h      *History[In, Out]
	w      *worker[In, Out]
	ctx    context.Context
	errors int // consecutive failed operations
}

// Read calls op and records it as a read. A failed read is counted and saved, but not checked.
func (c *Client[In, Out]) Read(in In, op func() (Out, error)) { c.do(in, op, false) }

// ErrNotDone marks a [Client.Write] that has definitely not taken effect and never will. Wrap it if the store
// rejected the write or never received it. The write appears in the statistics and the saved history, but is not
// checked, and it is not evidence that the system is available: see [History.Liveness].
//
// Never wrap it around a timeout or a lost connection. If an anomaly exists only because a timeout
// or a lost connection was marked this way, the test fails with "not checked".
var ErrNotDone = clients.ErrNotDone

// Write calls op and records it as a write. Unless its error wraps [ErrNotDone], a failed write is
// indeterminate: it may have taken effect, or may still do so.
func (c *Client[In, Out]) Write(in In, op func() (Out, error)) { c.do(in, op, true) }

func (c *Client[In, Out]) do(in In, op func() (Out, error), write bool) {
	h := c.h
	h.mu.Lock()
	h.traffic.of(write).begin()
	h.total.of(write).begin()
	h.mu.Unlock()
	o := Operation[In, Out]{Client: c.ID, In: in, Write: write, Call: time.Since(h.began)}
	c.w.waiting.Store(true)
	out, err := c.call(o, op)
	o.Return = time.Since(h.began)
	h.mu.Lock()
	if err != nil && (c.ctx.Err() == nil || c.w.failed == nil) { // a cancellation must not overwrite an earlier, real error
		c.w.failed, c.w.failedAt = err, o.Return
	}
	h.end(o, out, err, c.ctx.Err() != nil)
	h.mu.Unlock()
	if err == nil {
		c.errors = 0
		return
	}
	c.errors++
	select {
	case <-time.After(clients.Rest(c.errors)):
	case <-c.ctx.Done():
	}
}

// call calls op. If op panics or exits its goroutine, its outcome is recorded as unknown, because a read may have
// seen its write.
func (c *Client[In, Out]) call(o Operation[In, Out], op func() (Out, error)) (out Out, err error) {
	defer simulation.BeginOperation(o.Client, c.h.began.Add(o.Call))()
	returned := false
	defer func() {
		c.w.waiting.Store(false)
		if !returned {
			c.h.mu.Lock()
			defer c.h.mu.Unlock()
			o.Return = time.Since(c.h.began)
			c.h.end(o, out, errors.New("the operation panicked, or exited its goroutine"), false)
		}
	}()
	out, err = op()
	returned = true
	return out, err
}

// end records the outcome of an operation. late says that its context was already done. h.mu must be held.
func (h *History[In, Out]) end(o Operation[In, Out], out Out, err error, late bool) {
	outcome, doubtful := clients.Outcome(err, late)
	if o.Client >= 0 {
		h.traffic.of(o.Write).end(err)
	}
	h.total.of(o.Write).end(err)
	h.rec.Record(outcome, h.total.served())
	switch {
	case err == nil:
		o.Out, o.Known = out, true
		h.add(o)
		return
	case !o.Write:
		h.all.FailedReads++
	case outcome == oplog.Failed:
		h.all.RefusedWrites++
		if doubtful {
			h.doubted, h.doubt = append(h.doubted, check.Op[In, Out](o)), cmp.Or(h.doubt, err)
		}
	default:
		h.add(o)
		return
	}
	if len(h.failed) < maxFailed {
		h.failed = append(h.failed, failure[In]{o.Client, o.In, o.Call, o.Return, err})
	}
}

func (h *History[In, Out]) add(o Operation[In, Out]) {
	h.all.Ops = append(h.all.Ops, check.Op[In, Out](o))
}
