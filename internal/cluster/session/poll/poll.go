// Package poll asks several nodes the same question, in rounds. Observations and roles are built on it.
package poll

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/failure/catch"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/fault/clock/realtime"
)

const (
	// Interval is the usual pause between two rounds.
	Interval = 10 * time.Millisecond
	// Grace is how long a round waits for a node that has answered promptly so far.
	Grace = 150 * time.Millisecond
	// Timeout is the usual limit of one question, so that a connection that a fault has broken does not hide a node for good.
	Timeout = 2 * time.Second
)

// The reasons for which a node is not asked.
var (
	ErrDown     = errors.New("it is down")
	ErrPaused   = errors.New("it is paused")
	ErrNoServer = errors.New("it has no server")
)

// errGoexit is the answer of a function that has not returned.
var errGoexit = errors.New("the function has stopped its goroutine, as t.Fatal does: return an error instead")

// An Answer is the result of one question.
type Answer[S any] struct {
	Node    int
	Value   S
	Err     error
	Outcome catch.Outcome
	Asked   time.Time
	Took    time.Duration
	IsLate  bool // the question belongs to an earlier round

	round int
}

// Raise repeats the panic of a question, if there was one.
func (a *Answer[S]) Raise() {
	switch p := a.Outcome.Panic; {
	case p == nil:
	case misuse.Recovered(p) != nil:
		misuse.Panic(p)
	default:
		panic(fmt.Sprintf("%v\n\n%s", p, a.Outcome.Stack))
	}
}

// A Poller has at most one open question for each node. It is not safe for concurrent use.
type Poller[S any] struct {
	Timeout time.Duration // of one question; it may be changed between rounds

	ask     func(ctx context.Context, node int) (S, error)
	nodes   []node
	round   int
	answers chan Answer[S]
	closed  chan struct{}
}

// A node is what a Poller remembers of one.
type node struct {
	open        int           // the round of its open question; 0 if there is none
	waitTimeout time.Duration // how long a round waits for it
}

// New returns a Poller for so many nodes, which are numbered from 0.
func New[S any](nodes int, ask func(ctx context.Context, node int) (S, error)) *Poller[S] {
	p := &Poller[S]{Timeout: Timeout, ask: ask, nodes: make([]node, nodes), answers: make(chan Answer[S], nodes), closed: make(chan struct{})}
	for i := range p.nodes {
		p.Forget(i)
	}
	return p
}

// Forget gives up a node's open question, and what is known of its speed. Call it when the node has been restarted.
func (p *Poller[S]) Forget(i int) { p.nodes[i] = node{waitTimeout: Grace} }

// Round asks the nodes concurrently, apart from those that have an open question, and those that skip selects. skip may be nil.
// It returns the answers that arrive until all of these nodes have answered, are overdue, or ctx ends.
func (p *Poller[S]) Round(ctx context.Context, skip func(node int) bool) (answers []Answer[S]) {
	p.round++
	for len(p.answers) > 0 {
		answers = p.accept(answers, <-p.answers)
	}
	var asked []int
	for i := range p.nodes {
		if p.nodes[i].open == 0 && (skip == nil || !skip(i)) {
			p.nodes[i].open = p.round
			asked = append(asked, i)
		}
	}
	began := time.Now()
	p.begin(ctx, asked)
	timer := time.NewTimer(p.Timeout)
	defer timer.Stop()
	for limit := p.waitTimeout(); limit >= 0; limit = p.waitTimeout() {
		timer.Reset(realtime.Local(limit) - time.Since(began))
		select {
		case a := <-p.answers:
			answers = p.accept(answers, a)
		case <-timer.C:
			return answers
		case <-ctx.Done():
			return answers
		}
	}
	return answers
}

// begin starts a goroutine for each node, but any of them takes any question. In a simulation, the first one then asks all nodes
// unless it blocks, so that nothing else runs between their answers.
func (p *Poller[S]) begin(ctx context.Context, nodes []int) {
	var taken atomic.Int64
	round, timeout := p.round, p.Timeout
	work := func() {
		for i := int(taken.Add(1)) - 1; i < len(nodes); i = int(taken.Add(1)) - 1 {
			limited, cancel := context.WithTimeout(ctx, realtime.Local(timeout))
			p.put(limited, nodes[i], func(a Answer[S]) {
				if a.Err != nil && limited.Err() != nil && ctx.Err() == nil {
					a.Err = fmt.Errorf("no answer within %v: %w", timeout, a.Err)
				}
				cancel()
				a.round = round
				select {
				case p.answers <- a:
				case <-p.closed:
				}
			})
		}
	}
	for range nodes {
		go work()
	}
}

// put asks one node, and passes the answer to done, even if the question ends the goroutine.
func (p *Poller[S]) put(ctx context.Context, node int, done func(Answer[S])) {
	a := Answer[S]{Node: node, Asked: time.Now()}
	catch.Call(func() { a.Value, a.Err = p.ask(ctx, node) }, func(o catch.Outcome) {
		a.Outcome, a.Took = o, time.Since(a.Asked)
		if o.Goexit {
			a.Err = errGoexit
		}
		done(a)
	})
}

// waitTimeout returns how long the round waits for the nodes that have yet to answer it; -1 if there are none.
func (p *Poller[S]) waitTimeout() time.Duration {
	limit := time.Duration(-1)
	for _, n := range p.nodes {
		if n.open == p.round {
			limit = max(limit, n.waitTimeout)
		}
	}
	return limit
}

// accept appends an answer, unless its question has been given up. The next round waits for a slow node, but not for a silent one.
func (p *Poller[S]) accept(answers []Answer[S], a Answer[S]) []Answer[S] {
	n := &p.nodes[a.Node]
	if n.open != a.round {
		return answers
	}
	*n = node{waitTimeout: min(Grace+2*a.Took, p.Timeout)}
	if a.Err != nil && a.Took > Grace {
		n.waitTimeout = Interval
	}
	a.IsLate = a.round != p.round
	return append(answers, a)
}

// Close waits briefly for the open questions, whose contexts must have ended. They may read what the caller changes next, but they
// may also be stuck.
func (p *Poller[S]) Close() {
	defer close(p.closed)
	limit := time.After(realtime.Local(Interval))
	for i := range p.nodes {
		for p.nodes[i].open != 0 {
			select {
			case a := <-p.answers:
				p.accept(nil, a)
			case <-limit:
				return
			}
		}
	}
}
