package control

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/failure/events"
)

// theTest stands for the test process among the indexes of a group's nodes.
const theTest = -1

var errLeaseOver = errors.New("the lease has ended")

// barriers holds the barriers of one group. They last as long as the lease.
type barriers struct {
	lease    context.Context // done when the lease ends
	members  []*endpoint
	recorder *lease.Recorder
	activity *activity

	mu    sync.Mutex
	named map[string]*barrier
}

// A barrier can be used again once it has been passed, or has failed.
type barrier struct {
	name     string
	joined   bool         // the nodes wait for the test; otherwise the test only observes them
	passed   int          // how many times it has been passed
	observed int          // how many of those times the test has seen
	round    *round       // nil if no participant is waiting
	gaveUp   map[int]bool // the participants that have withdrawn since it was last passed
}

// A round is one use of a barrier.
type round struct {
	processes []*supervisor.Process // the processes that must arrive, by index; nil for a node that has not been started
	waiting   map[int]int           // the number of waiting goroutines, by index
	observers int                   // waits of a test that has not joined
	steps     []*step               // of the calls that wait
	testSince time.Time             // zero if the test has not arrived
	isPassed  bool

	over chan struct{}           // closed when err is set
	err  *nodeproto.BarrierError // nil if the barrier was passed
}

func newBarriers(lease context.Context, members []*endpoint, r *lease.Recorder, a *activity) *barriers {
	return &barriers{lease: lease, members: members, recorder: r, activity: a, named: make(map[string]*barrier)}
}

// lookup returns the barrier with a name, which it creates if necessary. b.mu is held.
func (b *barriers) lookup(name string) *barrier {
	if b.named[name] == nil {
		b.named[name] = &barrier{name: name, gaveUp: make(map[int]bool)}
	}
	return b.named[name]
}

// join makes the nodes wait for the test at some barriers.
func (b *barriers) join(names []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, name := range names {
		b.lookup(name).joined = true
	}
}

// wait returns when all participants have arrived at a barrier, or one of them no longer can. If ctx is done first, the arrival
// is withdrawn. s is the step of the call that arrives, or nil.
func (b *barriers) wait(ctx context.Context, who int, name string, s *step) (err error) {
	event := events.Event{Kind: events.Barrier, What: name}
	if who != theTest {
		event.Node = b.members[who].node.Name()
	}
	defer func(began time.Time) { b.recorder.Done(event, began, err) }(time.Now())

	bar, r, observer := b.arrive(ctx, who, name, s)
	if r == nil {
		return nil
	}
	if onWait := b.activity.onWait.Load(); onWait != nil {
		(*onWait)()
	}
	select {
	case <-r.over:
	case <-b.lease.Done():
		return b.abandon(r)
	case <-ctx.Done():
		if e, absent := b.withdraw(who, bar, r, observer); e != nil {
			e.Err, e.Missing = ctx.Err(), locate(b.lease, absent)
			return e
		}
	}
	select {
	case <-r.over: // it may have failed just before ctx ended, and the absent nodes are being asked
	case <-b.lease.Done():
		return b.abandon(r)
	}
	if r.err != nil {
		return new(*r.err)
	}
	return nil
}

// abandon returns the result of a wait whose lease has ended. It is the same for all participants, or those that go on to the next
// lease would be out of step.
func (b *barriers) abandon(r *round) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if r.isPassed {
		return nil
	}
	return errLeaseOver
}

// arrive returns the round to wait for; nil for an observer of a barrier that has been passed already.
func (b *barriers) arrive(ctx context.Context, who int, name string, s *step) (_ *barrier, _ *round, observer bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	bar := b.lookup(name)
	observer = who == theTest && !bar.joined
	if observer && bar.observed < bar.passed {
		bar.observed++
		return bar, nil, true
	}
	if bar.round != nil && b.doomed(bar.round) {
		b.fail(bar) // fail it now: by the time the exit is noticed, the node may have restarted
	}
	if bar.round == nil {
		bar.round = b.newRound()
	}
	r := bar.round
	if who == theTest {
		r.testSince = time.Now()
		time.AfterFunc(failureTimeout, b.review)
	}
	if observer {
		r.observers++
	} else {
		r.waiting[who]++
		delete(bar.gaveUp, who)
		if s != nil && !slices.Contains(r.steps, s) {
			r.steps = append(r.steps, s)
		}
	}
	switch {
	case b.lease.Err() != nil:
	case b.doomed(r):
		b.fail(bar)
	case ctx.Err() == nil && b.complete(bar):
		bar.pass()
	}
	return bar, r, observer
}

// newRound returns a round that is reviewed as soon as one of its processes exits.
func (b *barriers) newRound() *round {
	r := &round{waiting: make(map[int]int), over: make(chan struct{})}
	for _, m := range b.members {
		p := m.node.Current()
		if r.processes = append(r.processes, p); p == nil {
			continue
		}
		go func() {
			select {
			case <-p.Exited():
				b.review()
			case <-r.over:
			case <-b.lease.Done():
			}
		}()
	}
	return r
}

// withdraw cancels an arrival, and returns its error and the absent participants. It returns nil if the round is over.
func (b *barriers) withdraw(who int, bar *barrier, r *round, observer bool) (*nodeproto.BarrierError, []absence) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if bar.round != r {
		return nil, nil
	}
	e, absent := b.attendance(bar)
	if observer {
		r.observers--
		return e, absent
	}
	if r.waiting[who]--; r.waiting[who] == 0 {
		delete(r.waiting, who)
	}
	bar.gaveUp[who] = true
	return e, absent
}

// review ends the rounds that have become doomed or complete: a process has exited, a function has
// returned, or a node has left.
func (b *barriers) review() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, bar := range b.named {
		switch r := bar.round; {
		case r == nil, b.lease.Err() != nil:
		case b.doomed(r):
			b.fail(bar)
		case len(r.waiting) > 0 && b.complete(bar):
			bar.pass()
		}
	}
}

// expects reports whether a round waits for a node.
func (b *barriers) expects(r *round, index int) bool {
	return r.processes[index] != nil && !b.members[index].left.Load()
}

func (b *barriers) complete(bar *barrier) bool {
	r := bar.round
	for i := range b.members {
		if b.expects(r, i) && r.waiting[i] == 0 {
			return false
		}
	}
	return !bar.joined || r.waiting[theTest] > 0
}

// doomed reports whether an expected node has exited, or its function has returned without arriving.
func (b *barriers) doomed(r *round) bool {
	for i, p := range r.processes {
		if b.expects(r, i) && (!p.Running() || r.waiting[i] == 0 && b.returned(r, i).text != "") {
			return true
		}
	}
	return false
}

// failureTimeout is how long the test waits for a node whose last function has failed: another
// goroutine of the test may be about to call the next one.
const failureTimeout = 50 * time.Millisecond

// returned describes how a function that the round depends on has returned. The round depends on a function that was called
// together with a waiting function and, if the test is waiting, on the node's last function if that failed.
func (b *barriers) returned(r *round, index int) (found result) {
	m := b.members[index]
	for _, s := range r.steps {
		if got := s.result(m.node.Name()); got.text != "" && (found.text == "" || found.consequence) {
			found = got
		}
	}
	if f := m.lastFailure(); f.text != "" && !r.testSince.IsZero() {
		if min(time.Since(r.testSince), time.Since(f.at)) >= failureTimeout {
			return result{f.text, found.text == "" || found.consequence}
		}
		time.AfterFunc(failureTimeout, b.review)
	}
	return found
}

func (bar *barrier) pass() {
	r := bar.round
	bar.round, r.isPassed = nil, true
	clear(bar.gaveUp)
	if bar.passed++; bar.joined || r.observers > 0 {
		bar.observed = bar.passed
	}
	close(r.over)
}

// fail ends a doomed round, once the absent nodes have said where they are. b.mu is held.
func (b *barriers) fail(bar *barrier) {
	r := bar.round
	e, absent := b.attendance(bar)
	bar.round = nil
	go func() {
		e.Missing = locate(b.lease, absent)
		r.err = e
		close(r.over)
	}()
}
