package clients

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
)

// A Session lets a workload script one client. Its operations are not paced, and it keeps its adapter after errors.
// Only Sync is safe for concurrent use.
type Session struct {
	c       *client
	ctx     context.Context
	timeout time.Duration // of an operation
}

// Context returns a context that is done when the session must stop.
func (s *Session) Context() context.Context { return s.ctx }

// Sync calls f, serialized with the methods of the Generator. It may change the Progress.
func (s *Session) Sync(f func(*rand.Rand)) {
	d := s.c.d
	d.mu.Lock()
	defer d.mu.Unlock()
	f(s.c.rand)
	d.rec.Wake()
}

// Do performs an operation with perform, or with the Generator if perform is nil, and returns the operation. The session must
// be Connected.
func (s *Session) Do(step oplog.Step, perform Call) oplog.Op {
	d := s.c.d
	d.mu.Lock()
	op := s.c.open([]oplog.Step{step})
	d.mu.Unlock()
	if perform == nil {
		perform = d.generated(op.Steps)
	}
	s.c.do(s.ctx, op, s.timeout, perform)
	return *op
}

// Note records a step that the client has taken by itself.
func (s *Session) Note(step oplog.Step, at time.Time) {
	s.c.d.mu.Lock()
	defer s.c.d.mu.Unlock()
	s.c.note(step, at)
}

// note is Note with d.mu held.
func (c *client) note(step oplog.Step, at time.Time) {
	age := at.Sub(c.d.began)
	c.d.append(&oplog.Op{Client: c.id, Node: c.nodeName(), Outcome: oplog.OK, Call: age, Return: age, Steps: []oplog.Step{step}})
	c.d.rec.Wake()
}

// Connected reports whether the session has an adapter. A session loses its adapter when a call is abandoned.
func (s *Session) Connected() bool { return s.c.adapter != nil }

// Disconnect closes the adapter, as the crash of a client would.
func (s *Session) Disconnect() { s.c.disconnect() }

// Detach hands the adapter to a session in the background, and frees the client for other operations.
func (s *Session) Detach(f Sequel) {
	c, d := s.c, s.c.d
	d.mu.Lock()
	defer d.mu.Unlock()
	d.spawn(&client{node: c.node, id: c.id, adapter: c.adapter}, f)
	c.id, c.adapter = d.newID(), nil
}

// A background holds the sessions that keep running through healing and the final read, whereas regular clients stop between
// phases. These sessions even outlast the test function, since Check may run as a cleanup.
type background struct {
	ctx      context.Context
	cancel   context.CancelFunc
	sessions sync.WaitGroup
}

// startBackground starts the sessions of the workload.
func (d *Driver) startBackground() {
	if d.Background == nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, n := range d.nodes {
		for _, f := range d.Background(n.Name()) {
			d.spawn(&client{node: n, id: d.newID()}, f)
		}
	}
}

// spawn fills in the remaining fields of a client, and starts its session in the background.
func (d *Driver) spawn(c *client, f Sequel) {
	c.d, c.background, c.rand = d, true, rand.New(rand.NewPCG(^d.Seed, uint64(c.id)))
	d.background.sessions.Go(func() {
		defer c.disconnect()
		f(&Session{c, d.background.ctx, d.Timeout})
	})
}

func (b *background) end() {
	b.cancel()
	b.sessions.Wait()
}
