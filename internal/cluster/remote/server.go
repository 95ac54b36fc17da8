package remote

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/pool"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/sys/usersocket"
)

// Options say what kind of owner a Server is.
type Options struct {
	Kind string        // as the registry stores it: "dist test" for distkit test
	Open bool          // any test of this user may lease from it, not only those of one run; it exits with its last cluster
	Idle time.Duration // it exits after this long without a lease or a waiting request; 0: never
}

// A Server leases the clusters of a pool to other processes.
type Server struct {
	pool     *pool.Pool
	options  Options
	record   Record
	listener *usersocket.Listener
	emptied  chan struct{} // receives when Down has stopped the last cluster
	closing  sync.Once
	requests gate
	peers    gate

	mu      sync.Mutex
	streams map[*net.UnixConn]bool
}

// A gate counts the goroutines that are inside it, and admits none after it is closed.
type gate struct {
	mu     sync.Mutex
	shut   bool
	inside sync.WaitGroup
}

// enter reports whether the gate is open. If so, the caller has to call inside.Done.
func (g *gate) enter() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.shut {
		g.inside.Add(1)
	}
	return !g.shut
}

// close rejects further entries, and returns a channel that is closed when all goroutines have left.
func (g *gate) close() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shut = true
	empty := make(chan struct{})
	go func() {
		g.inside.Wait()
		close(empty)
	}()
	return empty
}

// Listen adds a pool to the registry, so that other processes can find it. Serve answers their requests.
func Listen(p *pool.Pool, o Options) (*Server, error) {
	fail := func(err error) (*Server, error) {
		return nil, fmt.Errorf("register the process that owns the clusters: %w", err)
	}
	if !usersocket.Available {
		return fail(errors.New("clusters can be leased to other processes on Unix systems only"))
	}
	s := &Server{pool: p, options: o, emptied: make(chan struct{}, 1), streams: make(map[*net.UnixConn]bool)}
	s.record = Record{Module: wire.ModuleVersion(), Kind: o.Kind, Open: o.Open}
	var err error
	if s.listener, err = Registry.Listen(&s.record); err != nil {
		return fail(err)
	}
	return s, nil
}

// File returns the owner's file in the registry, which is the value of pool.EnvOwner.
func (s *Server) File() string { return s.listener.File() }

// Serve answers requests until ctx ends, Close is called, or the options say that the owner exits.
// In the last case it returns the reason. It calls Close.
func (s *Server) Serve(ctx context.Context) (reason string) {
	defer s.Close()
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		s.accept()
	}()
	for {
		var timeout <-chan time.Time
		if s.options.Idle > 0 {
			left := s.options.Idle - s.pool.IdleFor()
			if left <= 0 {
				return fmt.Sprintf("no cluster has been leased for %v", s.options.Idle)
			}
			timeout = time.After(left)
		}
		select {
		case <-ctx.Done():
			return ""
		case <-closed:
			return ""
		case <-s.emptied:
			return "its last cluster has been ended"
		case <-timeout:
		}
	}
}

// Close leaves the registry, stops all clusters, and disconnects all clients.
func (s *Server) Close() {
	s.closing.Do(func() {
		s.listener.Close() // first, so that no client finds an owner that is exiting
		s.pool.Close(context.Background())
		select { // let the requests that were waiting for a cluster get their answers
		case <-s.requests.close():
		case <-time.After(time.Second): // a client that does not read
		}
		s.mu.Lock()
		gone := s.peers.close()
		for stream := range s.streams {
			stream.Close()
		}
		s.mu.Unlock()
		s.pool.Bounded("disconnect the tests of this run", 0, func() { <-gone })
	})
}

// accept returns when the listener has been closed.
func (s *Server) accept() {
	for {
		stream, err := s.listener.AcceptUnix()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil: // out of descriptors, perhaps: others will close some
			time.Sleep(50 * time.Millisecond)
		default:
			go s.serve(stream)
		}
	}
}

// serve serves one client.
func (s *Server) serve(stream *net.UnixConn) {
	defer stream.Close()
	s.mu.Lock()
	if !s.peers.enter() {
		s.mu.Unlock()
		return
	}
	full := len(s.streams) >= maxPeers
	s.streams[stream] = true
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.streams, stream)
		s.peers.inside.Done()
	}()
	if !greet(stream, s.record.Secret, full) {
		return
	}
	p := newPeer(s.pool)
	p.conn = wire.New(stream, func(ctx context.Context, method string, body []byte) ([]byte, error) {
		if !s.requests.enter() {
			<-ctx.Done() // the connection is about to close, which cancels ctx
			return nil, ctx.Err()
		}
		context.AfterFunc(ctx, s.requests.inside.Done) // ctx ends when the answer is on its way
		reply, err := p.handle(ctx, method, body)
		if method == methodDown && s.options.Open && s.pool.Empty() {
			select {
			case s.emptied <- struct{}{}:
			default:
			}
		}
		return reply, err
	})
	p.conn.Limit(maxFrame, 4*maxRequests) // requests beyond maxRequests are refused, and requests beyond this limit are not read
	p.conn.Serve()
	p.hangUp()
}
