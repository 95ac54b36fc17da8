package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/cluster/session/protect"
)

// A CustomClient sends the requests that you have defined in a [Spec] to the system under test. You implement it.
type CustomClient[In, Out any] interface {
	// Do performs one request. It must not modify in, or reuse the memory of its result.
	Do(ctx context.Context, in In) (Out, error)
}

// A Spec defines a workload of your own, with requests of type In and results of type Out. All fields are required.
type Spec[In, Out any] struct {
	Name string // for messages: "bank"

	// Next returns a request that changes the system's state if write is true, and otherwise one that reads it.
	// Calls are serialized, and must not block. A request may be dropped without being performed.
	Next func(r *rand.Rand, write bool) In

	// Check returns the anomalies in a history, if any. ops holds the successful reads and the writes that were not
	// rejected, in call order. Check must not reorder it. If the system did not recover, no read is Final.
	Check func(ops []Operation[In, Out]) []Anomaly
}

// An Operation is a request in the history of a [Custom] workload.
type Operation[In, Out any] struct {
	In    In
	Out   Out // zero unless Known
	Node  string
	Write bool
	Known bool // it succeeded; otherwise it is a write that may take effect at any time after Call, or never
	Final bool // it is a node's last read, after healing and after all writes have returned

	// Call and Return are measured from the start of the workload. If Known is false, Return is the maximum Duration.
	Call, Return time.Duration
}

// An Anomaly is a violation that [Spec.Check] has found.
type Anomaly struct {
	Name    string // the kind of anomaly, such as "wrong total"; a search distinguishes failures by it, so omit values
	Summary string // what is wrong in this case, in one line
	Ops     []int  // the operations that prove it, as indexes into the argument of Check
}

// Custom starts clients that perform the requests of spec. They run like the clients of the other workloads: to
// pass, the test needs an acknowledged write, service after healing, and a final read. [Workload.Check] fails on
// the anomalies that spec finds, and fails with "not checked" if all reads returned the same result. It also fails
// that way if one kind of request never succeeds, not even in 20 calls on the healed cluster.
//
// Every request and result stays in memory, and is printed with %+v.
func Custom[In, Out any](t testing.TB, c *dist.Cluster, spec Spec[In, Out], dial func(*dist.Node) (CustomClient[In, Out], error), opts ...Option) *Workload {
	t.Helper()
	if spec.Name == "" || spec.Next == nil || spec.Check == nil {
		return &Workload{t, clients.Refuse(t, "custom", errors.New("the Spec is incomplete: set its Name, Next and Check"))}
	}
	g := &custom[In, Out]{spec: spec, reads: make(map[string]finalRead)}
	w := clients.Workload{Name: "custom", Model: spec.Name, Checker: g, EvidenceItems: g.evidenceItems, Pursue: g.pursue, NeedsFinalRead: true}
	return start(t, c, w, dial, opts, func(clients.Options) clients.Generator { return g })
}

// custom is the generator and the checker for a Spec. Each step is a Read or a Write whose Value is an index into
// requests.
type custom[In, Out any] struct {
	builtIn
	spec     Spec[In, Out]
	credit   int       // reads allowed without delay; each acknowledged write adds one
	nextRead time.Time // the earliest time for the next read without credit
	pursuits []*pursuit
	serving  []string
	reads    map[string]finalRead // by node

	mu       sync.Mutex // guards requests, because Perform runs concurrently with Next
	requests []*request[In, Out]
}

type request[In, Out any] struct {
	in  In
	out Out
	err error // set instead of in if Spec.Next panicked
}

// A finalRead is the state of the final read on one node.
type finalRead int

const (
	unread finalRead = iota
	reading
	answered
)

func (g *custom[In, Out]) Next(turn clients.Turn) []oplog.Step {
	if steps := g.nextPursued(turn); steps != nil {
		return steps
	}
	switch now := time.Now(); {
	case turn.Want == clients.MustRead:
	case turn.Want == clients.MustWrite, turn.Want == clients.Anything && (g.credit == 0 || turn.Rand.IntN(3) > 0):
		return g.generate(turn.Rand, oplog.Write)
	case g.credit > 0:
		g.credit--
	case now.Before(g.nextRead):
		return nil
	default:
		g.nextRead = now.Add(readSpacing)
	}
	return g.generate(turn.Rand, oplog.Read)
}

func (g *custom[In, Out]) generate(r *rand.Rand, f oplog.Func) []oplog.Step {
	return g.add(g.draw(r, f), f)
}

func (g *custom[In, Out]) draw(r *rand.Rand, f oplog.Func) *request[In, Out] {
	req := new(request[In, Out])
	req.err = <-protect.Go("Spec.Next", func() { req.in = g.spec.Next(r, f == oplog.Write) })
	return req
}

// add keeps a request, and returns the steps that stand for it.
func (g *custom[In, Out]) add(req *request[In, Out], f oplog.Func) []oplog.Step {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.requests = append(g.requests, req)
	return []oplog.Step{{Func: f, Key: oplog.Nil, Value: oplog.Value(len(g.requests) - 1)}}
}

func (g *custom[In, Out]) request(steps []oplog.Step) *request[In, Out] {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.requests[steps[0].Value]
}

func (g *custom[In, Out]) Perform(ctx context.Context, adapter any, steps []oplog.Step) (clients.Result, error) {
	req := g.request(steps)
	if req.err != nil {
		return nil, clients.Misuse(req.err.Error())
	}
	out, err := adapter.(CustomClient[In, Out]).Do(ctx, req.in)
	if err != nil {
		return nil, err
	}
	text := " = " + oplog.Show(out) // before the driver's mutex is taken: it may be large
	return func(op *oplog.Op, _ *oplog.Symbols) clients.Sequel {
		req.out, op.Text = out, text
		return nil
	}, nil
}

func (g *custom[In, Out]) Done(_ *oplog.Log, op *oplog.Op) {
	op.Text = fmt.Sprintf("%s(%s)%s", op.Steps[0].Func, oplog.Show(g.request(op.Steps).in), op.Text)
	if op.Outcome == oplog.OK {
		g.succeeded(op.Steps)
	}
	switch {
	case op.Final && op.Outcome == oplog.OK:
		g.reads[op.Node] = answered
	case op.Final:
		g.reads[op.Node] = unread
	case op.Outcome == oplog.OK && op.Steps[0].Writes():
		g.credit++
	}
}

func (g *custom[In, Out]) Finish(r clients.Recovery) { g.serving = r.Serving }

func (g *custom[In, Out]) Final(turn clients.Turn) []oplog.Step {
	if g.reads[turn.Node] != unread {
		return nil
	}
	g.reads[turn.Node] = reading
	return g.generate(turn.Rand, oplog.Read)
}

func (g *custom[In, Out]) Progress() (count int, _ clients.Finality) {
	for _, state := range g.reads {
		if state == answered {
			count++
		}
	}
	switch {
	case count == 0:
		return 0, clients.Unfinished
	case slices.ContainsFunc(g.serving, func(node string) bool { return g.reads[node] != answered }):
		return count, clients.Lacking
	}
	return count, clients.Finished
}
