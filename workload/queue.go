package workload

import (
	"context"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/failure/excuse"
)

// A QueueClient is the adapter through which the workload uses one queue. A failed Dequeue may have consumed a message, so it
// can hide a loss. To avoid that, add this method, which is then used instead of Dequeue:
//
//	// Receive takes a message without acknowledging it. If there is none, it returns "" well before
//	// the deadline of ctx.
//	Receive(ctx context.Context) (message string, ack func(context.Context) error, err error)
//
// An error from Receive does not excuse a lost message. If ack fails, the message may or may not be redelivered.
// Under [AtLeastOnce], but not [AtLeastOnceOrdered], clients sometimes drop a message without calling ack and close
// the adapter; that message must be redelivered.
type QueueClient interface {
	// Enqueue publishes a message, and waits for the acknowledgement.
	Enqueue(ctx context.Context, message string) error
	// Dequeue takes a message and acknowledges it. If there is none, it returns "" well before the
	// deadline of ctx.
	Dequeue(ctx context.Context) (message string, err error)
}

type receiver interface {
	Receive(ctx context.Context) (message string, ack func(context.Context) error, err error)
}

// A Guarantee is a queue's delivery guarantee for acknowledged messages. Each forbids delivering a
// message that was rejected or never enqueued.
type Guarantee string

// The guarantees. The ordered guarantees also require that if a is acknowledged before b is enqueued, b's first
// delivery must not precede a's.
const (
	AtLeastOnce Guarantee = "at-least-once" // none is lost
	AtMostOnce  Guarantee = "at-most-once"  // none is delivered twice
	ExactlyOnce Guarantee = "exactly-once"  // both

	AtLeastOnceOrdered Guarantee = "at-least-once-ordered"
	AtMostOnceOrdered  Guarantee = "at-most-once-ordered"
	ExactlyOnceOrdered Guarantee = "exactly-once-ordered"
)

// Queue starts clients that enqueue and dequeue messages, keeping a backlog of up to about 1000 for
// faults to hit. It returns once the backlog has eight messages per client, or after waiting for
// that for one [Timeout]. [Workload.Check] drains the queue, fails on violations of the guarantee,
// and logs how many missing messages an unanswered dequeue may have taken. It waits five times
// [Timeout] for missing messages, so the system must redeliver sooner. With Receive, it waits up to
// [Liveness] after a dropped message or an error.
//
// Messages look like "w5f3a09c1-17". Messages from earlier workloads are discarded. Concurrent workloads need
// separate queues.
func Queue(t testing.TB, c *dist.Cluster, guarantee Guarantee, dial func(*dist.Node) (QueueClient, error), opts ...Option) *Workload {
	t.Helper()
	g := &queue{items: items{prefix: newPrefix()}, missing: make(map[oplog.Value]bool), seen: make(map[oplog.Value]bool)}
	g.stalled, g.dropped, g.mayDrop = make(map[string]bool), make(map[oplog.Value]bool), guarantee == AtLeastOnce
	g.mayLose = guarantee == AtMostOnce || guarantee == AtMostOnceOrdered
	consuming.Store(g.prefix, true)
	t.Cleanup(func() { consuming.Delete(g.prefix) })
	workload := clients.Workload{
		Name: "queue", Model: string(guarantee), Optional: []reflect.Type{reflect.TypeFor[receiver]()}, NeedsFinalRead: true, Excuse: excuse.UnansweredDequeue,
	}
	w := start(t, c, workload, dial, opts, func(o clients.Options) clients.Generator {
		g.sizes = sizesOf(o)
		return g
	})
	// Each unanswered dequeue excuses one lost message, so the backlog during a fault must be much larger than the
	// number of clients.
	w.driver.Within(w.driver.Timeout, func() bool { return g.acked == 0 || g.backlog >= min(8*w.driver.Clients, maxBacklog/2) })
	return w
}

// consuming is the set of prefixes of the Queue workloads that still expect messages.
var consuming sync.Map

const (
	maxBacklog = 1000
	// Clients drop one in dropEvery of the messages that they receive. Brokers limit the number of unacknowledged
	// messages, so at most maxDropped dropped messages are outstanding.
	dropEvery  = 20
	maxDropped = 32
)

type queue struct {
	items
	mayLose  bool
	acked    int
	backlog  int                  // estimated
	missing  map[oplog.Value]bool // acknowledged, and not seen yet
	seen     map[oplog.Value]bool // dequeued, or received and not dropped
	lastTake time.Duration        // when a message was last returned
	empty    bool                 // a final dequeue that was called after lastTake found no message
	drained  bool                 // the queue was empty, and no missing message is worth waiting for
	notUntil time.Time            // the earliest time for the next final dequeue
	stalled  map[string]bool      // by node: a dequeue got no response, and no operation has succeeded since

	// For adapters with Receive.
	mayDrop  bool
	received int
	dropped  map[oplog.Value]bool // messages that were dropped and have not been seen since
	inFlight bool                 // the system may be waiting for an ack that will never come
}

func (g *queue) Next(turn clients.Turn) []oplog.Step {
	r, want := turn.Rand, turn.Want
	if turn.ReadEvidence { // each unanswered dequeue may excuse a lost message, so risk another only for the liveness check
		clear(g.stalled)
	}
	goal := min(g.acked/4, maxBacklog/2)
	switch {
	case g.stalled[turn.Node]:
		if turn.Reader {
			return nil
		}
	case want == clients.MustWrite:
	case want == clients.MustRead, g.backlog > goal && (want == clients.OnlyRead || g.backlog > 2*goal+4 || r.IntN(2) == 0):
		return take(turn)
	case want == clients.OnlyRead:
		return nil
	}
	return g.step(oplog.Enqueue)
}

// take returns the step with which a client takes a message.
func take(turn clients.Turn) []oplog.Step {
	if _, ok := turn.Adapter.(receiver); ok {
		return readStep(oplog.Receive)
	}
	return readStep(oplog.Dequeue)
}

func (g *queue) Perform(ctx context.Context, adapter any, steps []oplog.Step) (clients.Result, error) {
	c := adapter.(QueueClient)
	if steps[0].Func == oplog.Enqueue {
		return nil, c.Enqueue(ctx, g.text(steps[0].Value))
	}
	var (
		message string
		ack     func(context.Context) error
		err     error
	)
	if steps[0].Func == oplog.Dequeue {
		message, err = c.Dequeue(ctx)
	} else if message, ack, err = c.(receiver).Receive(ctx); err == nil && message != "" && ack == nil {
		return nil, clients.Misuse("the adapter's Receive returned a message with a nil ack: return a function that acknowledges the message")
	}
	if err != nil || message == "" {
		return nil, err
	}
	if prefix := message[:strings.IndexByte(message, '-')+1]; prefix != g.prefix {
		if _, ok := consuming.Load(prefix); ok {
			return nil, clients.Misuse("dequeued a message from another running workload: give each workload its own queue")
		}
	}
	message = g.unpad(message)
	return func(op *oplog.Op, symbols *oplog.Symbols) (sequel clients.Sequel) {
		v, foreign := g.parse(message, symbols)
		if op.Steps[0].Value = v; foreign { // the queue was not empty, but the message is not part of this history
			op.Outcome, op.Error = oplog.Failed, "discarded "+message+" of an earlier workload"
			v = symbols.Value(message)
		}
		g.lastTake, g.empty = max(g.lastTake, op.Return), false
		if ack != nil {
			if g.received++; !foreign && g.drops(v) {
				g.dropped[v], g.inFlight = true, true
				return (*clients.Session).Disconnect
			}
			step := oplog.Step{Func: oplog.Ack, Key: oplog.Nil, Value: op.Steps[0].Value, Old: oplog.Nil}
			sequel = func(s *clients.Session) {
				s.Do(step, func(ctx context.Context, _ any) (clients.Result, error) { return nil, ack(ctx) })
			}
		}
		g.seen[v] = true
		delete(g.missing, v)
		delete(g.dropped, v)
		if !foreign {
			g.backlog--
		}
		return sequel
	}, nil
}

// drops decides whether a message that a client has just received is dropped. No message is dropped twice, because
// brokers give up on a message after some attempts.
func (g *queue) drops(v oplog.Value) bool {
	return g.mayDrop && g.received%dropEvery == 1 && len(g.dropped) < maxDropped && !g.dropped[v] && !g.seen[v]
}

func (g *queue) Done(_ *oplog.Log, op *oplog.Op) {
	g.stalled[op.Node] = op.Outcome != oplog.OK && (g.stalled[op.Node] || op.MayGoOn() && op.Steps[0].Func == oplog.Dequeue)
	switch s := op.Steps[0]; {
	case op.Outcome != oplog.OK:
		// After such an error the adapter is closed, and any messages that it had prefetched stay unacknowledged.
		g.inFlight = g.inFlight || (s.Func == oplog.Receive || g.received > 0) && op.MayGoOn()
	case s.Func == oplog.Ack:
	case s.Func == oplog.Enqueue:
		g.acked++
		g.backlog++
		if !g.seen[s.Value] {
			g.missing[s.Value] = true
		}
	case s.Value != oplog.Nil:
	case op.Final:
		g.empty = g.empty || op.Call > g.lastTake
		if g.empty && (g.mayLose || len(g.missing) == 0) {
			g.drained = true
			consuming.Delete(g.prefix)
		}
		g.notUntil = time.Now().Add(10 * time.Millisecond)
	default:
		g.backlog = 0
	}
}

func (g *queue) Finish(clients.Recovery) { g.mayDrop = false }

func (g *queue) Final(turn clients.Turn) []oplog.Step {
	if g.drained || time.Now().Before(g.notUntil) {
		return nil
	}
	return take(turn)
}

func (g *queue) Progress() (int, clients.Finality) {
	switch {
	case g.drained:
		return len(g.seen), clients.Finished
	case g.empty && g.inFlight:
		return len(g.seen), clients.Overdue
	case g.empty:
		return len(g.seen), clients.Lacking
	}
	return len(g.seen), clients.Unfinished
}
