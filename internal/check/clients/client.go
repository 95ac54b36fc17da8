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
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/sys/sleep"
)

// A client performs one operation at a time on one node. It is not safe for concurrent use.
type client struct {
	d          *Driver
	node       *dist.Node
	reader     bool          // it only reads: writers block on a partitioned node, and would miss its stale reads
	standby    time.Duration // if not 0, it runs only while the node's writers have been stuck for this long
	rand       *rand.Rand
	id         int       // in the history
	adapter    any       // nil if the client has to dial
	errors     int       // the number of consecutive errors
	failed     *oplog.Op // the last operation of this turn to return an error
	background bool      // it belongs to a Session that outlasts the phases
}

func (c *client) nodeName() string { return c.d.names[c.node] }

const (
	// A client backs off after an error. The delay doubles with each consecutive error.
	firstRest = time.Millisecond
	maxRest   = 100 * time.Millisecond
	// maxReaderRest is shorter, so that some read overlaps the first round trips of a new leader.
	maxReaderRest = 40 * time.Millisecond
	// maxRefusals is the number of consecutive errors after which a client dials again, even if all of them wrap ErrNotDone.
	// The errors of a permanently closed connection wrap ErrNotDone too.
	maxRefusals = 5
)

// addClients adds clients until there are n.
func (d *Driver) addClients(n int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := len(d.all); i < n; i++ {
		d.all = append(d.all, &client{
			d: d, node: d.nodes[i%len(d.nodes)], reader: !d.NoReaders && i/len(d.nodes)%3 == 1, rand: rand.New(rand.NewPCG(d.Seed, uint64(i))), id: d.newID(),
		})
	}
}

// newID returns a number for a client in the history. d.mu is held.
func (d *Driver) newID() int {
	d.nextID++
	return d.nextID - 1
}

// addStandbys adds two standby writers for each node, which become active one after the other. When a leader is partitioned,
// all regular writers block on it until their timeout, so without standbys its successor would get no write.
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
	s := c.d.served[c.nodeName()]
	return c.d.phase != injecting || s.idle > 0 || time.Since(c.d.began)-s.returned < c.standby
}

// pace waits while a trial does not need the client's operations. A writer that waits here does not count as stuck.
func (c *client) pace(ctx context.Context) {
	d := c.d
	if d.scope.Pace == nil {
		return
	}
	if !c.reader && c.standby == 0 {
		idle := func(change int) {
			d.mu.Lock()
			defer d.mu.Unlock()
			s := d.served[c.nodeName()]
			s.idle, s.returned = s.idle+change, time.Since(d.began)
		}
		idle(+1)
		defer idle(-1)
	}
	d.scope.Pace.Wait(ctx, !c.reader)
}

// run starts the clients in a phase. Canceling ctx interrupts their operations. d.stop lets the operations finish instead,
// since each unanswered write may excuse an anomaly.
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
				sleep.For(running, c.step(ctx, running))
			}
		})
	}
	d.stop = func() {
		cancel()
		wg.Wait()
	}
}

func (d *Driver) closeAll() {
	d.background.end()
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
	if c.pace(running); running.Err() != nil {
		return 0
	}
	if c.resting() {
		return min(c.standby/10+firstRest, maxRest)
	}
	if !c.dial(running) {
		return c.backOff()
	}
	op, rest := c.begin()
	if op == nil {
		return rest
	}
	timeout := d.Timeout
	if op.Final { // a final read may be much larger than other operations
		timeout = max(timeout, min(timeout<<min(c.errors, 5), d.WaitTimeout()))
	}
	c.failed = nil
	c.do(ctx, op, timeout, d.generated(op.Steps))
	if c.failed == nil {
		c.errors = 0
		return rest
	}
	rest = c.backOff()
	// After an unknown outcome, the answer may still arrive, or a transaction may be open.
	if c.failed.MayGoOn() || c.errors%maxRefusals == 0 {
		c.disconnect()
	}
	return rest
}

// generated returns the call for steps that the Generator performs.
func (d *Driver) generated(steps []oplog.Step) Call {
	return func(ctx context.Context, adapter any) (Result, error) {
		return d.Generator.Perform(ctx, adapter, steps)
	}
}

// dial connects the client if necessary, and reports whether it has an adapter. If not, it records the reason for messages.
func (c *client) dial(ctx context.Context) bool {
	err := c.connect(ctx)
	if err == nil {
		return true
	}
	c.d.mu.Lock()
	defer c.d.mu.Unlock()
	if s := c.d.served[c.nodeName()]; ctx.Err() == nil || s.failure == "" {
		s.failure = brief(err)
	}
	return false
}

// do performs an operation that has begun, and its sequel.
func (c *client) do(ctx context.Context, op *oplog.Op, timeout time.Duration, perform Call) {
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	id, called := op.Client, c.d.began.Add(op.Call)
	result, err := call(limited, c, kindOf(op.Steps), timeout, func(ctx context.Context, adapter any) (Result, error) {
		defer simulation.BeginOperation(id, called)()
		return perform(ctx, adapter)
	})
	if misuse, ok := errors.AsType[Misuse](err); ok {
		c.d.rec.Break(misuse)
	}
	if err != nil {
		c.failed = op
	}
	deadline, _ := limited.Deadline() // a connection's deadline may fire before the context's
	sequel := c.end(op, result, err, limited.Err() != nil || !time.Now().Before(deadline))
	if sequel != nil {
		sequel(&Session{c, ctx, timeout})
	}
}

func (c *client) backOff() time.Duration {
	c.errors++
	if c.reader {
		return min(Rest(c.errors), maxReaderRest)
	}
	return Rest(c.errors)
}

// budget is the number of steps that a history may have at a given age. It grows logarithmically, so that a run of any length
// fits into memory and still has operations during its last faults.
func budget(age time.Duration) int { return int(100_000 * math.Log1p(age.Seconds()/2)) }

// throttle returns how long a client has to rest, and whether it may begin an operation first. d.mu is held.
func (d *Driver) throttle() (rest time.Duration, mayBegin bool) {
	switch age := time.Since(d.began); {
	case d.rec.Broken != nil:
		return maxRest, false
	case d.steps <= budget(age):
		return 0, true
	case d.phase == injecting:
		return maxRest - age%maxRest, false // all wake at once, so that operations still overlap
	}
	return firstRest, true // Check has its own limits
}

// begin returns the client's next operation, if any, and how long to rest after it.
func (c *client) begin() (op *oplog.Op, rest time.Duration) {
	d := c.d
	d.mu.Lock()
	defer d.mu.Unlock()
	rest, mayBegin := d.throttle()
	if !mayBegin {
		return nil, rest
	}
	next := d.Generator.Next
	if d.phase == finishing {
		next = d.Generator.Final
	}
	s := d.served[c.nodeName()]
	steps := next(Turn{
		Want: c.intent(), Node: c.nodeName(), Adapter: c.adapter, Rand: c.rand, Reader: c.reader, Healed: d.phase != injecting,
		ReadEvidence: d.phase == recovering && !d.anyNode(func(s *service) bool { return s.read }),
		ServesReads:  s.read, ServesWrites: s.wrote,
	})
	if steps == nil {
		return nil, 2 * firstRest
	}
	return c.open(steps), rest
}

// intent returns the constraint on the client's next operation. d.mu is held.
func (c *client) intent() Intent {
	switch s, healed := c.d.served[c.nodeName()], c.d.phase == recovering; {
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
	op := &oplog.Op{Client: c.id, Node: c.nodeName(), Final: d.phase == finishing, Call: now, Return: now, Steps: steps}
	d.pending[c] = op
	return op
}

// end records the outcome of an operation. late is true if the operation's context was already done.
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
	d.tried |= kindOf(op.Steps)
	s := d.served[op.Node]
	if !c.reader && c.standby == 0 && !c.background {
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
		d.serve(op.Node, wrote, slices.ContainsFunc(op.Steps, func(s oplog.Step) bool { return !s.Writes() }))
		if !c.background {
			d.scope.Pace.Answered(wrote)
		}
	case op.MayGoOn(): // a client has only one operation at a time, so it continues under a new ID
		c.id = d.newID()
	}
	if op.Outcome != oplog.OK && !c.background {
		d.scope.Pace.Failed()
	}
	d.append(op)
	d.rec.Record(op.Outcome, wrote) // a deposed leader may answer reads
	return sequel
}

// serve records that a node has served a write or a read. d.mu is held.
func (d *Driver) serve(node string, wrote, read bool) {
	s := d.served[node]
	s.wrote, s.read = s.wrote || wrote, s.read || read
	if !d.reached[node] { // a trial may end before Check
		d.scope.Tally.Reach(node, true)
	}
	d.reached.Add(node, true)
}

// append adds an operation that has ended to the history. d.mu is held.
func (d *Driver) append(op *oplog.Op) {
	d.log.Ops = append(d.log.Ops, *op)
	d.steps += len(op.Steps)
	d.Generator.Done(&d.log, &d.log.Ops[len(d.log.Ops)-1])
}

// brief returns an error as one line of at most 200 characters.
func brief(err error) string {
	return fmt.Sprintf("%.200s", strings.Join(strings.Fields(strings.ToValidUTF8(fmt.Sprint(err), "\uFFFD")), " "))
}
