package workload

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check/oplog"
)

// A QueueClient is the adapter of one queue.
type QueueClient interface {
	// Enqueue publishes a message, and waits for the acknowledgement.
	Enqueue(ctx context.Context, message string) error
	// Dequeue takes a message and acknowledges it. If there is none, it returns "" well before the
	// deadline of ctx.
	Dequeue(ctx context.Context) (message string, err error)
}

// A Guarantee is what a queue promises of acknowledged messages. Under each, no message may appear that
// was refused or never enqueued.
type Guarantee string

// The guarantees. The ordered ones add that no message is first delivered before one that was
// acknowledged before it was enqueued.
const (
	AtLeastOnce Guarantee = "at-least-once" // none is lost
	AtMostOnce  Guarantee = "at-most-once"  // none is delivered twice
	ExactlyOnce Guarantee = "exactly-once"  // both

	AtLeastOnceOrdered Guarantee = "at-least-once-ordered"
	AtMostOnceOrdered  Guarantee = "at-most-once-ordered"
	ExactlyOnceOrdered Guarantee = "exactly-once-ordered"
)

// Queue starts clients that enqueue and dequeue messages, and keep a backlog of up to 1000 for faults
// to hit. It returns when that has eight messages for each client, or after one more [Timeout].
// [Workload.Check] drains the queue, and fails on what the guarantee forbids. It waits five times the
// [Timeout] for missing messages, so have the system redeliver sooner than that.
//
// Messages look like "w5f3a09c1-17". Those of earlier workloads are discarded. Workloads that run at the
// same time need separate queues.
func Queue(t testing.TB, c *dist.Cluster, guarantee Guarantee, dial func(*dist.Node) (QueueClient, error), opts ...Option) *Workload {
	t.Helper()
	g := &queue{items: items{prefix: newPrefix()}, missing: make(map[oplog.Value]bool), seen: make(map[oplog.Value]bool)}
	g.mayLose = guarantee == AtMostOnce || guarantee == AtMostOnceOrdered
	consuming.Store(g.prefix, true)
	t.Cleanup(func() { consuming.Delete(g.prefix) })
	w := start(t, c, "queue", string(guarantee), dial, opts, func(*options) generator { return g })
	// Each unanswered dequeue excuses a lost message, so a fault must find many more than there are clients.
	w.within(w.timeout, func() bool { return g.acked == 0 || g.backlog >= min(8*w.clients, maxBacklog/2) })
	return w
}

// consuming has the prefixes of the queues whose messages are still expected.
var consuming sync.Map

const maxBacklog = 1000

type queue struct {
	items
	mayLose  bool
	acked    int
	backlog  int                  // estimated
	missing  map[oplog.Value]bool // acknowledged, and not delivered yet
	seen     map[oplog.Value]bool // delivered
	lastTake time.Duration        // when a message was last returned
	empty    bool                 // a final dequeue that was called after that has found none
	drained  bool                 // it was empty, with nothing left to wait for
	notUntil time.Time            // of the next final dequeue
}

func (g *queue) next(r *rand.Rand, want intent, _ any) []oplog.Step {
	goal := min(g.acked/4, maxBacklog/2)
	switch {
	case want == mustWrite:
	case want == mustRead, g.backlog > goal && (want == onlyRead || g.backlog > 2*goal+4 || r.IntN(2) == 0):
		return readStep(oplog.Dequeue)
	case want == onlyRead:
		return nil
	}
	return g.step(oplog.Enqueue)
}

func (g *queue) perform(ctx context.Context, adapter any, steps []oplog.Step) (func(*oplog.Op, *oplog.Symbols), error) {
	c := adapter.(QueueClient)
	if steps[0].Func == oplog.Enqueue {
		return noResult, c.Enqueue(ctx, g.text(steps[0].Value))
	}
	message, err := c.Dequeue(ctx)
	if err != nil || message == "" {
		return noResult, err
	}
	if prefix := message[:strings.IndexByte(message, '-')+1]; prefix != g.prefix {
		if _, ok := consuming.Load(prefix); ok {
			return nil, misuseError{errors.New("dequeued a message from another running workload: give each workload its own queue")}
		}
	}
	return func(op *oplog.Op, symbols *oplog.Symbols) {
		v, foreign := g.parse(message, symbols)
		if op.Steps[0].Value = v; foreign { // the queue was not empty, and has given nothing of this history
			op.Outcome, op.Error = oplog.Failed, "discarded "+message+" of an earlier workload"
			v = symbols.Value(message)
		}
		g.seen[v], g.lastTake, g.empty = true, max(g.lastTake, op.Return), false
		delete(g.missing, v)
		if !foreign {
			g.backlog--
		}
	}, nil
}

func (g *queue) done(_ *oplog.Log, op *oplog.Op) {
	switch s := op.Steps[0]; {
	case op.Outcome != oplog.OK:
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

func (g *queue) finish([]string) {}

func (g *queue) final(string) []oplog.Step {
	if g.drained || time.Now().Before(g.notUntil) {
		return nil
	}
	return readStep(oplog.Dequeue)
}

func (g *queue) progress() (int, finality) {
	switch {
	case g.drained:
		return len(g.seen), finished
	case g.empty:
		return len(g.seen), lacking
	}
	return len(g.seen), unfinished
}
