package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/pool"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/cluster/witness"
	"github.com/distkit/dist/internal/sys/usersocket"
	"github.com/distkit/dist/runtime/diagnostics"
)

// lastWords is how long a client whose context is done still waits for the owner's answer, which is more informative than the
// context's error.
const lastWords = 500 * time.Millisecond

// A Client is the [lease.Owner] that leases from the Server of another process. It is safe for
// concurrent use. Its leases end when it is closed, or when its process exits in any way.
type Client struct {
	Record Record

	conn  *wire.Conn
	seq   atomic.Uint64
	waits sync.Map // *wait, by the number of its lease
}

// A wait is a request that has not been granted yet.
type wait struct {
	mu       sync.Mutex
	announce func(string) // nil once the wait has ended
	reason   string       // the latest
}

func (w *wait) tell(reason string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.reason = reason; w.announce != nil {
		w.announce(reason)
	}
}

// end returns the latest reason. None is announced afterwards.
func (w *wait) end() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.announce = nil
	return w.reason
}

// Dial connects to an owner. Its error is an *engine.Error.
func Dial(ctx context.Context, r Record) (*Client, error) {
	fail := func(code diagnostics.Code, err error) (*Client, error) {
		return nil, &engine.Error{Failure: diagnostics.Failure{Phase: diagnostics.PhasePrepare, Code: code, Op: talkTo(r), Err: err}}
	}
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	stream, err := usersocket.Dial(ctx, r.File, r.Socket)
	if err != nil {
		return fail(diagnostics.ClusterGone, err)
	}
	stop := context.AfterFunc(ctx, func() { stream.SetDeadline(time.Unix(1, 0)) })
	var w welcome
	if err = wire.Greet(stream, hello{Protocol: protocol, Module: wire.ModuleVersion(), Secret: r.Secret}); err == nil {
		err = wire.Greeted(stream, &w)
	}
	if !stop() && err == nil {
		err = ctx.Err()
	}
	code := diagnostics.ClusterGone
	switch {
	case errors.Is(err, io.EOF): // the owner hangs up on a client with the wrong secret
		code, err = diagnostics.ClusterRefused, fmt.Errorf("it closed the connection after receiving the secret from %s", r.File)
	case errors.Is(err, os.ErrDeadlineExceeded):
		err = fmt.Errorf("it does not answer: %w", err)
	case err != nil:
	case w.Protocol != protocol:
		code, err = diagnostics.ClusterVersion, fmt.Errorf("it speaks version %d of the protocol (dist %s), this process version %d (dist %s)", w.Protocol, w.Module, protocol, wire.ModuleVersion())
	case w.Refused != "":
		err = errors.New(w.Refused)
	}
	if err != nil {
		stream.Close()
		return fail(code, err)
	}
	c := &Client{Record: r}
	c.conn = wire.New(stream, c.handle)
	c.conn.Limit(maxFrame, maxRequests)
	c.conn.Start()
	return c, nil
}

func talkTo(r Record) string { return "talk to the process that owns the clusters (" + r.name() + ")" }

// Done returns a channel that is closed when the owner is gone, or the Client has been closed.
func (c *Client) Done() <-chan struct{} { return c.conn.Done() }

// Close ends the connection, and with it all leases.
func (c *Client) Close() error { return c.conn.Close() }

func (c *Client) handle(_ context.Context, method string, body []byte) ([]byte, error) {
	if method != methodWaiting {
		return nil, fmt.Errorf("unknown method %q", method)
	}
	return answer(body, func(news waiting) struct{} {
		if w, ok := c.waits.Load(news.Lease); ok {
			w.(*wait).tell(news.Reason)
		}
		return struct{}{}
	})
}

// call sends a request. op names it in the error of an owner that is gone.
func call[Out, In any](ctx context.Context, c *Client, op, method string, in In) (out Out, err error) {
	body, err := wire.Marshal(in)
	if err != nil {
		return out, err
	}
	if len(body) > maxFrame-1<<10 { // with its header it would end the connection, and all leases
		return out, fmt.Errorf("a request to the process that owns the clusters (%s) is larger than the limit of %d MiB", c.Record.name(), maxFrame>>20)
	}
	var late time.Duration
	if method == methodDo {
		late = lastWords
	}
	body, err = c.conn.CallLate(ctx, method, body, late)
	if errors.Is(err, wire.ErrClosed) {
		return out, clustererr.Gone(op, "", &decodedError{c.Record.name() + ": " + err.Error(), []error{err, lease.ErrOwnerGone}})
	} else if err != nil {
		return out, err
	}
	return wire.Unmarshal[Out](body)
}

// Acquire implements [lease.Owner].
func (c *Client) Acquire(ctx context.Context, r lease.Request) (*lease.Lease, error) {
	op, began := "lease a cluster", time.Now()
	if programs := r.Programs(); programs != "" {
		op += " of " + programs
	}
	if r.Env == nil {
		r.Env = os.Environ()
	}
	r.Env = pool.Without(r.Env, "GOCOVERDIR") // that directory is removed when this package is done
	id, w := c.seq.Add(1), &wait{announce: r.Announce}
	c.waits.Store(id, w)
	defer c.waits.Delete(id)
	defer w.end()

	// When ctx ends, the request is withdrawn, and the owner answers with why it took so long.
	calling, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		time.AfterFunc(lastWords, cancel)
		call[struct{}](calling, c, op, methodWithdraw, id)
	})()
	reply, err := call[acquireReply](calling, c, op, methodAcquire, acquireRequest{id, r})
	b := &backend{client: c, id: id, info: reply.Info}
	switch {
	case err == nil && reply.Err != nil:
		return nil, reply.Err.decode()
	case ctx.Err() != nil && !errors.Is(err, lease.ErrOwnerGone): // granted too late, or never answered
		go b.Do(context.Background(), lease.Op{Kind: lease.GiveBack})
		f := diagnostics.Failure{
			Phase: diagnostics.PhasePrepare, Code: diagnostics.ClusterBusy, Op: op, Name: r.Cluster, Err: ctx.Err(), Elapsed: time.Since(began),
		}
		if reason := w.end(); reason != "" {
			f.Details = []string{reason}
		}
		return nil, &engine.Error{Failure: f}
	case err != nil:
		return nil, err
	}
	if s := r.Sinks; s != nil {
		s.RecordRunning(r.Test, b.info)
		for _, n := range b.info.Nodes {
			s.Logs.Follow(n.Log, r.Test, n.Name)
		}
	}
	return &lease.Lease{Info: b.info, Who: r.Who, Backend: b, Calls: lease.NoCalls(b.info.Nodes), Witness: witness.For(&r), Remote: true}, nil
}

func (c *Client) offers(ctx context.Context) ([]pool.Offer, error) {
	return call[[]pool.Offer](ctx, c, "see what clusters are up", methodOffers, struct{}{})
}

// Clusters describes the owner's clusters, by ID.
func (c *Client) Clusters(ctx context.Context) (infos []lease.Info, err error) {
	offers, err := c.offers(ctx)
	for _, o := range offers {
		infos = append(infos, o.Info)
	}
	return infos, err
}

// Down stops the owner's clusters with these IDs, or all with nil; see [pool.Pool.Down]. An open
// owner exits with its last cluster.
func (c *Client) Down(ctx context.Context, ids []string, force bool) ([]lease.Ended, error) {
	return call[[]lease.Ended](ctx, c, "end clusters", methodDown, downRequest{ids, force})
}

// A backend is the [lease.Backend] of a cluster in another process.
type backend struct {
	client *Client
	id     uint64
	info   lease.Info
}

func (b *backend) Do(ctx context.Context, op lease.Op) (lease.Reply, error) {
	name := "release cluster " + b.info.ID
	if op.Kind != lease.End && op.Kind != lease.GiveBack {
		name = op.Title(b.info.Nodes[op.Node].Name)
	}
	reply, err := call[doReply](ctx, b.client, name, methodDo, doRequest{b.id, op})
	if err != nil {
		return lease.Reply{}, err
	}
	return reply.decode()
}
