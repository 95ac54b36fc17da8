package cluster

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/unattended"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/wire"
)

// A Pending is a call that the test side waits for.
type Pending struct {
	Op    string // "call startReplica on node-2"
	Since time.Time

	method string // the function's name; "": none of the user's
	body   []byte // its argument
	step   *Step  // nil if it was called alone
	id     uint64 // of its events; 0: it has had none. Guarded by the node.
}

// A Step is the calls of one CallAll. What the functions do together is over for all when it is
// over for one.
type Step struct {
	id uint64

	mu   sync.Mutex
	over map[*node]string // functions that have returned, and what they have returned
	led  map[*node]bool   // those that did not return because others had
}

var steps atomic.Uint64

type stepKey struct{}

// WithStep joins the calls that are made with a context.
func WithStep(ctx context.Context) context.Context {
	return context.WithValue(ctx, stepKey{}, &Step{id: steps.Add(1), over: make(map[*node]string), led: make(map[*node]bool)})
}

// returned notes that a function has returned.
func (s *Step) returned(n *node, err error) {
	text := "its function returned without reaching the barrier"
	if err != nil {
		line, _, _ := strings.Cut(strings.TrimSpace(err.Error()), "\n")
		text = "its function failed: " + line
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.over[n], s.led[n] = text, !errors.Is(err, ErrBarrier)
}

// hasLed reports whether a function has returned of itself.
func (s *Step) hasLed(n *node) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.led[n]
}

// end is what the function on a node has returned; "" while it runs.
func (s *Step) end(n *node) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.over[n]
}

// lastWords is how long after its deadline a call still waits for the function's own
// error. At a barrier, for example, that error says who was missing, and where.
const lastWords = 300 * time.Millisecond

// Call asks a node of the test binary something. Besides the errors of wire.Conn.Call it
// returns a *LostError if the node was gone before it answered. op says what is done, for
// errors: "call startReplica on node-2".
func (l *Hold) Call(ctx context.Context, node int, op, method string, body []byte) ([]byte, error) {
	n := l.nodes[node]
	b, ok := n.run.(*runsBinary)
	if !ok {
		return nil, fmt.Errorf("%s runs program %s: functions run on nodes of the test binary only", n.name, n.group.Program.Name)
	}
	step, _ := ctx.Value(stepKey{}).(*Step)
	p, call := b.enter(op, functionOf(method), body, step)
	if step != nil {
		method += StepMark + strconv.FormatUint(step.id, 10)
	}
	if p == nil {
		b.done(call)
		return nil, errNotStarted
	}
	if l.ctx.Err() != nil { // another test may have the node, see reset
		b.done(call)
		return nil, l.overError()
	}
	l.c.watchCalls()
	guarded := l.c.k.Guard()
	var late time.Duration
	if _, ok := ctx.Deadline(); ok && !n.lives.Paused() {
		late = lastWords
	}
	result, err := p.Conn().CallLate(ctx, method, body, late)
	<-guarded
	if err != nil && errors.Is(err, wire.ErrClosed) {
		result, err = nil, b.cut(ctx, p, op, err)
		if errors.As(err, new(*LostError)) && unattended.Of(ctx) == nil {
			n.lives.Tell(p)
		}
	} else if _, ok := errors.AsType[*wire.PanicError](err); ok {
		if report := unattended.Of(ctx); report != nil && !n.excused(p) {
			report(fmt.Errorf("%s: %w", op, err))
		}
	}
	b.done(call)
	if step != nil {
		step.returned(n, err)
		if err != nil {
			b.noteFailure(step.end(n))
		}
		n.group.barriers.look()
	}
	b.recordCall(call, result, err)
	return result, err
}

// enter notes a call that is being made, and returns the process it goes to.
func (b *runsBinary) enter(op, method string, body []byte, step *Step) (engine.Node, *Pending) {
	c := &Pending{Op: op, Since: time.Now(), method: method, body: body, step: step}
	b.n.mu.Lock()
	defer b.n.mu.Unlock()
	if b.pending == nil {
		b.pending = make(map[*Pending]struct{})
	}
	b.pending[c] = struct{}{}
	b.failed = nil
	p, _ := b.n.lives.Now()
	return p, c
}

// A failure is how the last function on a node has failed.
type failure struct {
	text string
	at   time.Time
}

func (b *runsBinary) noteFailure(text string) {
	b.n.mu.Lock()
	defer b.n.mu.Unlock()
	if len(b.pending) == 0 {
		b.failed = &failure{text, time.Now()}
	}
}

// lastFailure is how the last function has failed; nil if it has not, or if another one has been
// called since.
func (b *runsBinary) lastFailure() *failure {
	b.n.mu.Lock()
	defer b.n.mu.Unlock()
	return b.failed
}

func (b *runsBinary) done(c *Pending) {
	b.n.mu.Lock()
	defer b.n.mu.Unlock()
	delete(b.pending, c)
}
