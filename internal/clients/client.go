package clients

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
	"github.com/distkit/dist/internal/check/oplog"
)

// A client does one operation at a time on one node. One goroutine at a time uses it.
type client struct {
	d       *Driver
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
	// wrap ErrNotDone: so do those of a connection that is closed for good.
	maxRefusals = 5
)

// addClients adds clients until there are n.
func (d *Driver) addClients(n int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := len(d.all); i < n; i++ {
		d.all = append(d.all, &client{
			d: d, node: d.nodes[i%len(d.nodes)], reader: i/len(d.nodes)%3 == 1, rand: rand.New(rand.NewPCG(d.Seed, uint64(i))), id: d.nextID,
		})
		d.nextID++
	}
}

// addStandbys adds two writers for each node that step in one after the other. When a leader is cut
// off, all other writers wait for it until their timeout, and its successor would get no write.
func (d *Driver) addStandbys() {
	first := len(d.all)
	d.addClients(first + 2*len(d.nodes))
	for i, c := range d.all[first:] {
		c.reader, c.standby = false, d.Timeout*time.Duration(3+3*(i/len(d.nodes)))/10
	}
}

// resting reports whether the client is a standby that is not needed now.
func (c *client) resting() bool {
	if c.standby == 0 {
		return false
	}
	c.d.mu.Lock()
	defer c.d.mu.Unlock()
	s := c.d.served[c.node.Name()]
	return c.d.phase != injecting || s.idle > 0 || time.Since(c.d.began)-s.returned < c.standby
}

// pace waits while a trial has no use for the client's operations. A writer that waits is not stuck.
func (c *client) pace(ctx context.Context) {
	d := c.d
	if d.scope.Pace == nil {
		return
	}
	if !c.reader && c.standby == 0 {
		idle := func(change int) {
			d.mu.Lock()
			defer d.mu.Unlock()
			s := d.served[c.node.Name()]
			s.idle, s.returned = s.idle+change, time.Since(d.began)
		}
		idle(+1)
		defer idle(-1)
	}
	d.scope.Pace.Wait(ctx, !c.reader)
}

// run starts the clients in a phase. The end of ctx interrupts their operations. d.stop lets them
// return instead, since each unanswered write may excuse an anomaly.
func (d *Driver) run(ctx context.Context, p phase) {
	d.mu.Lock()
	d.phase, d.served = p, make(map[string]*service)
	for _, n := range d.nodes {
		d.served[n.Name()] = new(service)
	}
	d.mu.Unlock()
	running, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for _, c := range d.all {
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
	d.stop = func() {
		cancel()
		wg.Wait()
	}
}

func (d *Driver) closeAll() {
	var wg sync.WaitGroup
	for _, c := range d.all {
		wg.Go(c.disconnect)
	}
	wg.Wait()
	d.callers.Close()
}

// step tries one operation, and returns how long to rest before the next.
func (c *client) step(ctx, running context.Context) time.Duration {
	d := c.d
	if c.resting() {
		return min(c.standby/10+firstRest, maxRest)
	}
	if c.pace(running); running.Err() != nil {
		return 0
	}
	if err := c.connect(running); err != nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		if s := d.served[c.node.Name()]; running.Err() == nil || s.failure == "" {
			s.failure = brief(err)
		}
		return c.backOff()
	}
	op, rest := c.begin()
	if op == nil {
		return rest
	}
	timeout := d.Timeout
	if op.Final { // which may be much larger than other operations
		timeout = max(timeout, min(timeout<<min(c.errors, 5), d.Patience()))
	}
	steps := op.Steps
	op, err := c.do(ctx, op, timeout, func(ctx context.Context, adapter any) (Result, error) {
		return d.Generator.Perform(ctx, adapter, steps)
	})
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

// do performs an operation that has begun, and its sequels. It returns the last of them, and the error of that.
func (c *client) do(ctx context.Context, op *oplog.Op, timeout time.Duration, perform func(context.Context, any) (Result, error)) (*oplog.Op, error) {
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	result, err := call(limited, c, kindOf(op.Steps), timeout, perform)
	if misuse, ok := errors.AsType[Misuse](err); ok {
		c.d.rec.Break(misuse)
	}
	deadline, _ := limited.Deadline() // a connection's deadline may fire before the context's
	sequel := c.end(op, result, err, limited.Err() != nil || !time.Now().Before(deadline))
	if sequel.Disconnect {
		c.disconnect()
	}
	if sequel.Steps == nil {
		return op, err
	}
	c.d.mu.Lock()
	op = c.open(sequel.Steps)
	c.d.mu.Unlock()
	return c.do(ctx, op, timeout, func(ctx context.Context, _ any) (Result, error) { return sequel.Perform(ctx) })
}

func (c *client) backOff() time.Duration {
	c.errors++
	if c.reader {
		return min(Rest(c.errors), maxReaderRest)
	}
	return Rest(c.errors)
}

// budget is the number of steps that a history may have at an age. It grows by the logarithm, so that
// a run of any length fits into memory, and still has operations during its last faults.
func budget(age time.Duration) int { return int(100_000 * math.Log1p(age.Seconds()/2)) }

// begin returns the client's next operation, if any, and how long to rest after it.
func (c *client) begin() (op *oplog.Op, rest time.Duration) {
	d := c.d
	d.mu.Lock()
	defer d.mu.Unlock()
	age := time.Since(d.began)
	if d.rec.Broken != nil {
		return nil, maxRest
	}
	if d.steps > budget(age) {
		if d.phase == injecting {
			return nil, maxRest - age%maxRest // all wake at once, so that operations still overlap
		}
		rest = firstRest // Check has its own limits
	}
	next := d.Generator.Next
	if d.phase == finishing {
		next = d.Generator.Final
	}
	steps := next(Turn{
		Want: c.intent(), Node: c.node.Name(), Adapter: c.adapter, Rand: c.rand, Reader: c.reader,
		ReadOwed: d.phase == recovering && !d.anyNode(func(s *service) bool { return s.read }),
	})
	if steps == nil {
		return nil, 2 * firstRest
	}
	return c.open(steps), rest
}

// intent returns what the client's next operation has to be. d.mu is held.
func (c *client) intent() Intent {
	switch s, healed := c.d.served[c.node.Name()], c.d.phase == recovering; {
	case healed && !s.read && (c.reader || s.wrote || c.rand.IntN(2) == 0):
		return MustRead
	case c.reader:
		return OnlyRead
	case healed && !s.wrote:
		return MustWrite
	}
	return Anything
}

// open begins an operation. d.mu is held.
func (c *client) open(steps []oplog.Step) *oplog.Op {
	d := c.d
	now := time.Since(d.began)
	op := &oplog.Op{Client: c.id, Node: c.node.Name(), Final: d.phase == finishing, Call: now, Return: now, Steps: steps}
	d.pending[c] = op
	return op
}

// end records the outcome of an operation, which is late if its context had ended.
func (c *client) end(op *oplog.Op, result Result, err error, late bool) (sequel Sequel) {
	d := c.d
	now := time.Since(d.began)
	var failure string
	if err != nil {
		failure = brief(err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.pending, c)
	op.Return, op.Error = now, failure
	s := d.served[op.Node]
	if !c.reader && c.standby == 0 {
		s.returned = now
	}
	op.Outcome, op.Doubtful = Outcome(err, late)
	if err != nil {
		s.failure, s.refused = failure, !op.MayGoOn()
	} else if result != nil {
		sequel = result(op, &d.log.Symbols) // which may reject an answer that has old data
	}
	wrote := slices.ContainsFunc(op.Steps, oplog.Step.Writes)
	switch {
	case op.Outcome == oplog.OK:
		d.reached.Add(op.Node, true)
		s.wrote = s.wrote || wrote
		s.read = s.read || slices.ContainsFunc(op.Steps, func(s oplog.Step) bool { return !s.Writes() })
		d.scope.Pace.Answered(wrote)
	case op.MayGoOn(): // and a client has only one operation at a time
		c.id = d.nextID
		d.nextID++
	}
	d.log.Ops = append(d.log.Ops, *op)
	d.steps += len(op.Steps)
	d.Generator.Done(&d.log, &d.log.Ops[len(d.log.Ops)-1])
	d.rec.Record(op.Outcome, wrote) // a deposed leader may answer reads
	return sequel
}

// brief returns an error as one line of at most 200 characters.
func brief(err error) string {
	return fmt.Sprintf("%.200s", strings.Join(strings.Fields(strings.ToValidUTF8(fmt.Sprint(err), "\uFFFD")), " "))
}
