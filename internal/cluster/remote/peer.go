package remote

import (
	"context"
	"crypto/subtle"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/pool"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/sys/usersocket"
	"github.com/distkit/dist/runtime/diagnostics"
)

// greet performs the handshake, and reports whether the client is accepted. A client with the wrong user or secret is rejected
// without a reason.
func greet(stream *net.UnixConn, secret string, full bool) bool {
	if usersocket.CheckUser(stream) != nil {
		return false
	}
	stream.SetDeadline(time.Now().Add(helloTimeout))
	var h hello
	if wire.Greeted(stream, &h) != nil || subtle.ConstantTimeCompare([]byte(h.Secret), []byte(secret)) != 1 {
		return false
	}
	w := welcome{Protocol: protocol, Module: wire.ModuleVersion()}
	if h.Protocol != protocol {
		w.Refused = "protocol"
	} else if full {
		w.Refused = fmt.Sprintf("it has %d clients already", maxPeers)
	}
	return wire.Greet(stream, w) == nil && w.Refused == "" && stream.SetDeadline(time.Time{}) == nil
}

// A peer is a client, from the server's side.
type peer struct {
	pool     *pool.Pool
	conn     *wire.Conn
	requests atomic.Int32 // in progress

	mu     sync.Mutex
	leases map[uint64]*grant // by the client's number; nil once it has hung up
}

// A grant is a lease that a peer holds or waits for.
type grant struct {
	withdraw context.CancelFunc
	grace    time.Duration // of its nodes
	lease    *lease.Lease  // nil while the peer waits; guarded by the peer
}

func newPeer(p *pool.Pool) *peer { return &peer{pool: p, leases: make(map[uint64]*grant)} }

func (p *peer) handle(ctx context.Context, method string, body []byte) ([]byte, error) {
	defer p.requests.Add(-1)
	if n := p.requests.Add(1); n > maxRequests {
		return nil, fmt.Errorf("%d requests at a time: at most %d", n, maxRequests)
	}
	switch method {
	case methodAcquire:
		return answer(body, func(r acquireRequest) acquireReply {
			info, err := p.acquire(ctx, r)
			if e, ok := errors.AsType[*engine.Error](err); ok && !errors.As(err, new(*diagnostics.Diagnosis)) {
				err = clustererr.Diagnose(e.Failure) // diagnose in this process, which has the evidence
			}
			return acquireReply{info, encodeError(err)}
		})
	case methodWithdraw:
		return answer(body, func(id uint64) struct{} {
			p.withdraw(id)
			return struct{}{}
		})
	case methodDo:
		return answer(body, func(r doRequest) doReply { return encodeReply(p.do(ctx, r)) })
	case methodOffers:
		return answer(body, func(struct{}) []pool.Offer {
			offers := p.pool.Offers()
			for i := range offers {
				offers[i].Info.Inputs = nil // the list is long, and only a lease needs it
			}
			return offers
		})
	case methodDown:
		return answer(body, func(r downRequest) []lease.Ended { return p.pool.Down(ctx, pool.ByID(r.Clusters), r.Force) })
	}
	return nil, fmt.Errorf("unknown method %q", method)
}

func answer[In, Out any](body []byte, f func(In) Out) ([]byte, error) {
	in, err := wire.Unmarshal[In](body)
	if err != nil {
		return nil, fmt.Errorf("unreadable request: %w", err)
	}
	return wire.Marshal(f(in))
}

func (p *peer) acquire(ctx context.Context, r acquireRequest) (lease.Info, error) {
	ctx, withdraw := context.WithCancel(ctx)
	defer withdraw()
	g := &grant{withdraw: withdraw, grace: r.Request.Grace()}
	p.mu.Lock()
	if p.leases == nil || p.leases[r.Lease] != nil {
		p.mu.Unlock()
		return lease.Info{}, fmt.Errorf("there is a lease %d already", r.Lease)
	}
	p.leases[r.Lease] = g
	p.mu.Unlock()

	r.Request.Announce = func(reason string) { go wire.Ask[struct{}](ctx, p.conn, methodWaiting, waiting{r.Lease, reason}) }
	l, err := p.pool.AcquireForPeer(ctx, r.Request)

	p.mu.Lock()
	if err == nil && ctx.Err() == nil {
		g.lease = l
		p.mu.Unlock()
		return l.Info, nil
	}
	delete(p.leases, r.Lease)
	p.mu.Unlock()
	if err == nil { // withdrawn at the last moment
		l.Release(context.Background(), true, nil)
		err = context.Canceled
	}
	return lease.Info{}, err
}

// withdraw cancels the request for a lease, if that has not been granted yet.
func (p *peer) withdraw(id uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if g := p.leases[id]; g != nil {
		g.withdraw()
	}
}

// granted returns a lease of the peer, or nil if the peer does not hold it. If forget is true, it also removes the lease from
// the peer.
func (p *peer) granted(id uint64, forget bool) *lease.Lease {
	p.mu.Lock()
	defer p.mu.Unlock()
	g := p.leases[id]
	if g == nil || g.lease == nil {
		return nil
	}
	if forget {
		delete(p.leases, id)
	}
	return g.lease
}

func (p *peer) do(ctx context.Context, r doRequest) (lease.Reply, error) {
	last := r.Op.Kind == lease.GiveBack
	if last {
		p.withdraw(r.Lease) // a client that has given up does not know whether it has the lease
	}
	l := p.granted(r.Lease, last)
	if l == nil {
		return lease.Reply{}, lease.Over("this client")
	}
	r.Op.Keep = true // the owner decides what stays
	return l.Backend.Do(ctx, r.Op)
}

// hangUp ends all leases and requests of a peer whose connection has ended.
func (p *peer) hangUp() {
	p.mu.Lock()
	var held []*grant
	for _, g := range p.leases {
		if g.withdraw(); g.lease != nil {
			held = append(held, g)
		}
	}
	p.leases = nil
	p.mu.Unlock()
	for _, g := range held {
		release := func() { g.lease.Release(context.Background(), true, nil) }
		if p.pool.Bounded("stop cluster "+g.lease.Info.ID, g.grace, release) != nil {
			g.lease.Abandon()
		}
	}
}
