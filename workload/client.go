package workload

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/oplog"
)

// A client does one operation at a time on one node. One goroutine at a time uses it.
type client struct {
	w       *Workload
	node    *dist.Node
	reader  bool          // writers get stuck on a node that is cut off, and would miss its stale reads
	standby time.Duration // if not 0, it runs only while the node's writers have been stuck for this long
	rand    *rand.Rand
	id      int // in the history
	adapter any // nil: it has to dial
	errors  int // in a row
}

const (
	// A client rests after an error, twice as long after each in a row.
	firstRest = time.Millisecond
	maxRest   = 100 * time.Millisecond
	// maxReaderRest is shorter, so that a read meets the first round trips of a new leader.
	maxReaderRest = 40 * time.Millisecond
	// maxRefusals is the number of errors in a row after which a client dials again even though all
	// wrap history.ErrNotDone: so do those of a connection that is closed for good.
	maxRefusals = 5
)

// addClients adds clients until there are n.
func (w *Workload) addClients(n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := len(w.all); i < n; i++ {
		w.all = append(w.all, &client{
			w: w, node: w.nodes[i%len(w.nodes)], reader: i/len(w.nodes)%3 == 1, rand: rand.New(rand.NewPCG(w.seed, uint64(i))), id: w.nextID,
		})
		w.nextID++
	}
}

// addStandbys adds two writers for each node that step in one after the other. When a leader is cut
// off, all other writers wait for it until their timeout, and its successor would get no write.
func (w *Workload) addStandbys() {
	first := len(w.all)
	w.addClients(first + 2*len(w.nodes))
	for i, c := range w.all[first:] {
		c.reader, c.standby = false, w.timeout*time.Duration(3+3*(i/len(w.nodes)))/10
	}
}

// resting reports whether the client is a standby that is not needed now.
func (c *client) resting() bool {
	if c.standby == 0 {
		return false
	}
	c.w.mu.Lock()
	defer c.w.mu.Unlock()
	s := c.w.served[c.node.Name()]
	return c.w.phase != injecting || s.idle > 0 || time.Since(c.w.began)-s.returned < c.standby
}

// pace waits while a trial has no use for the client's operations. A writer that waits is not stuck.
func (c *client) pace(ctx context.Context) {
	w := c.w
	if w.scope.Pace == nil {
		return
	}
	if !c.reader && c.standby == 0 {
		idle := func(change int) {
			w.mu.Lock()
			defer w.mu.Unlock()
			s := w.served[c.node.Name()]
			s.idle, s.returned = s.idle+change, time.Since(w.began)
		}
		idle(+1)
		defer idle(-1)
	}
	w.scope.Pace.Wait(ctx, !c.reader)
}

// run starts the clients in a phase. The end of ctx interrupts their operations. w.stop lets them
// return instead, since each unanswered write may excuse an anomaly.
func (w *Workload) run(ctx context.Context, p phase) {
	w.mu.Lock()
	w.phase, w.served = p, make(map[string]*service)
	for _, n := range w.nodes {
		w.served[n.Name()] = new(service)
	}
	w.mu.Unlock()
	running, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for _, c := range w.all {
		wg.Go(func() {
			for c.errors = 0; running.Err() == nil; {
				if rest := c.step(ctx, running); rest > 0 {
					select {
					case <-time.After(rest):
					case <-running.Done():
					}
				}
			}
		})
	}
	w.stop = func() {
		cancel()
		wg.Wait()
	}
}

func (w *Workload) closeAll() {
	var wg sync.WaitGroup
	for _, c := range w.all {
		wg.Go(c.disconnect)
	}
	wg.Wait()
	w.callers.Close()
}

// step tries one operation, and returns how long to rest before the next.
func (c *client) step(ctx, running context.Context) time.Duration {
	w := c.w
	if c.resting() {
		return min(c.standby/10+firstRest, maxRest)
	}
	if c.pace(running); running.Err() != nil {
		return 0
	}
	if err := c.connect(running); err != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		if s := w.served[c.node.Name()]; running.Err() == nil || s.failure == "" {
			s.failure = brief(err)
		}
		return c.backOff()
	}
	op, rest := c.begin()
	if op == nil {
		return rest
	}
	timeout := w.timeout
	if op.Final { // which may be much larger than other operations
		timeout = max(timeout, min(timeout<<min(c.errors, 5), w.patience()))
	}
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel() // after the ack, since a Receive may have begun a transaction
	err := c.do(limited, op, timeout, w.gen.perform)
	if q, ok := w.gen.(*queue); ok && err == nil {
		op, err = c.settle(ctx, q, op, timeout)
	}
	if err == nil {
		c.errors = 0
		return rest
	}
	// After an unknown outcome, the answer may still arrive, or a transaction may be open.
	if rest = c.backOff(); op.Outcome != oplog.Failed || op.Doubtful || c.errors%maxRefusals == 0 {
		c.disconnect()
	}
	return rest
}

// do performs an operation that has begun, and records its outcome. ctx ends after timeout.
func (c *client) do(ctx context.Context, op *oplog.Op, timeout time.Duration, perform func(context.Context, any, []oplog.Step) (func(*oplog.Op, *oplog.Symbols), error)) error {
	steps := op.Steps
	store, err := call(ctx, c, kindOf(steps), timeout, func(ctx context.Context, adapter any) (func(*oplog.Op, *oplog.Symbols), error) {
		return perform(ctx, adapter, steps)
	})
	if misuse, ok := errors.AsType[misuseError](err); ok {
		c.w.fail(misuse)
	}
	deadline, _ := ctx.Deadline() // a connection's deadline may fire before the context's
	c.end(op, store, err, ctx.Err() != nil || !time.Now().Before(deadline))
	return err
}

// A misuseError of a generator's perform breaks the workload.
type misuseError struct{ error }

func (c *client) backOff() time.Duration {
	c.errors++
	if c.reader {
		return min(firstRest<<min(c.errors-1, 10), maxReaderRest)
	}
	return min(firstRest<<min(c.errors-1, 10), maxRest)
}

// budget is the number of steps that a history may have at an age. It grows by the logarithm, so that
// a run of any length fits into memory, and still has operations during its last faults.
func budget(age time.Duration) int { return int(100_000 * math.Log1p(age.Seconds()/2)) }

// begin returns the client's next operation, if any, and how long to rest after it.
func (c *client) begin() (op *oplog.Op, rest time.Duration) {
	w := c.w
	w.mu.Lock()
	defer w.mu.Unlock()
	age := time.Since(w.began)
	if w.broken != nil {
		return nil, maxRest
	}
	if w.steps > budget(age) {
		if w.phase == injecting {
			return nil, maxRest - age%maxRest // all wake at once, so that operations still overlap
		}
		rest = firstRest // Check has its own limits
	}
	var steps []oplog.Step
	switch s := w.served[c.node.Name()]; {
	case w.phase == finishing:
		steps = w.gen.final(c.node.Name())
	case s.stalled && (w.phase == injecting || w.anyNode(func(s *service) bool { return s.read })):
		// Each unanswered dequeue may excuse a lost message, so only liveness is worth another.
		if !c.reader {
			steps = w.gen.next(c.rand, mustWrite, c.adapter)
		}
	case w.phase == recovering && !s.read && (c.reader || s.wrote || c.rand.IntN(2) == 0):
		steps = w.gen.next(c.rand, mustRead, c.adapter)
	case c.reader:
		steps = w.gen.next(c.rand, onlyRead, c.adapter)
	case w.phase == recovering && !s.wrote:
		steps = w.gen.next(c.rand, mustWrite, c.adapter)
	default:
		steps = w.gen.next(c.rand, anything, c.adapter)
	}
	if steps == nil {
		return nil, 2 * firstRest
	}
	if _, ok := c.adapter.(receiver); ok && steps[0].Func == oplog.Dequeue {
		steps[0].Func = oplog.Receive
	}
	return c.open(steps), rest
}

// open begins an operation. w.mu is held.
func (c *client) open(steps []oplog.Step) *oplog.Op {
	w := c.w
	now := time.Since(w.began)
	op := &oplog.Op{Client: c.id, Node: c.node.Name(), Final: w.phase == finishing, Call: now, Return: now, Steps: steps}
	w.pending[c] = op
	return op
}

// end records the outcome of an operation, which is late if its context had ended.
func (c *client) end(op *oplog.Op, store func(*oplog.Op, *oplog.Symbols), err error, late bool) {
	w := c.w
	now := time.Since(w.began)
	var failure string
	if err != nil {
		failure = brief(err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.pending, c)
	op.Return, op.Error = now, failure
	s := w.served[op.Node]
	if !c.reader && c.standby == 0 {
		s.returned = now
	}
	switch {
	case err == nil:
		op.Outcome = oplog.OK
		if store(op, &w.log.Symbols); op.Outcome != oplog.OK { // it has met old data
			break
		}
		w.answers++
		s.stalled = false
		s.wrote = s.wrote || slices.ContainsFunc(op.Steps, writes)
		s.read = s.read || slices.ContainsFunc(op.Steps, func(s oplog.Step) bool { return !writes(s) })
	case errors.Is(err, history.ErrNotDone):
		op.Outcome, op.Doubtful, s.failure = oplog.Failed, late || check.Doubtful(err), failure
	default:
		op.Outcome, s.failure = oplog.Indeterminate, failure
	}
	if op.Outcome == oplog.Indeterminate || op.Doubtful { // it may go on, and a client has only one operation at a time
		s.stalled = s.stalled || op.Steps[0].Func == oplog.Dequeue
		c.id = w.nextID
		w.nextID++
	}
	wrote := slices.ContainsFunc(op.Steps, writes)
	if w.scope.Tally.Operation(op.Outcome == oplog.OK && wrote); op.Outcome == oplog.OK { // a deposed leader may answer reads
		w.scope.Pace.Answered(wrote)
	}
	w.log.Ops = append(w.log.Ops, *op)
	w.steps += len(op.Steps)
	w.gen.done(&w.log, &w.log.Ops[len(w.log.Ops)-1])
	w.wake()
}

func writes(s oplog.Step) bool {
	return s.Func == oplog.Write || s.Func == oplog.CAS || s.Func == oplog.Add || s.Func == oplog.Append || s.Func == oplog.Enqueue
}

// brief returns an error as one line of at most 200 characters.
func brief(err error) string {
	return fmt.Sprintf("%.200s", strings.Join(strings.Fields(fmt.Sprint(err)), " "))
}
