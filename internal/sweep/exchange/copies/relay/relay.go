// Package relay carries the connections of one client in this process to its servers, and lets a tap see them. Each client has
// addresses of its own, so unlike package links it need not ask the kernel whose a connection is, and works on any system.
package relay

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sweep/exchange/copies/address"
	"github.com/distkit/dist/internal/sys/sleep"
	"github.com/distkit/dist/internal/sys/sockets"
)

// Hooks say what to do with a relay's connections. They may be called concurrently.
type Hooks struct {
	// Open returns the filter of a new connection, or nil to reset that.
	Open func(address.Server, fault.Conn) fault.Filter
	// Fail gets the error of a server that cannot be reached, of a handshake that lacks its server's name, or of a listener.
	Fail func(error)
}

// A Relay is safe for concurrent use.
type Relay struct {
	hooks   Hooks
	ctx     context.Context // ends when it is cut
	cut     context.CancelFunc
	running sync.WaitGroup

	mu        sync.Mutex
	addresses map[address.Server]string
	listeners []net.Listener
	dirs      []string // of Unix sockets
	conns     map[*conn]bool
	closed    bool
}

// New returns a relay without addresses.
func New(hooks Hooks) *Relay {
	r := &Relay{hooks: hooks, addresses: make(map[address.Server]string), conns: make(map[*conn]bool)}
	r.ctx, r.cut = context.WithCancel(context.Background())
	return r
}

// Proxy is an [address.Proxy]. It returns the same address for each call with one server.
func (r *Relay) Proxy(server address.Server) (string, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return "", errors.New("the sweep is over")
	}
	if addr, ok := r.addresses[server]; ok {
		return addr, nil
	}
	listen := listenTCP
	if server.Network == "unix" {
		listen = r.listenUnix
	}
	l, addr, err := listen(server)
	if err != nil {
		return "", fmt.Errorf("start a proxy for %s: %w", server.Address, err)
	}
	r.addresses[server], r.listeners = addr, append(r.listeners, l)
	owned.Store(l.Addr().String(), true)
	r.running.Go(func() {
		defer owned.Delete(l.Addr().String())
		r.accept(l, server)
	})
	return addr, nil
}

func listenTCP(server address.Server) (_ net.Listener, addr string, _ error) {
	host, bind := "127.0.0.1", "127.0.0.1"
	if server.IsLocal() {
		host, _, _ = net.SplitHostPort(server.Address)
		if _, err := netip.ParseAddr(host); err == nil {
			bind = host
		}
	}
	l, err := net.Listen("tcp", net.JoinHostPort(bind, "0"))
	if err != nil {
		return nil, "", err
	}
	_, port, _ := net.SplitHostPort(l.Addr().String())
	return l, net.JoinHostPort(host, port), nil
}

// maxSocketPath is the limit of macOS, in bytes. That of Linux is a little higher.
const maxSocketPath = 103

// listenUnix uses a directory that only this user can enter, since the server may trust whoever owns the process that connects.
// r.mu is held.
func (r *Relay) listenUnix(server address.Server) (_ net.Listener, addr string, _ error) {
	const pattern, randomPart = "dist-via-", "4294967295"
	name, parent := filepath.Base(server.Address), os.TempDir()
	if len(filepath.Join(parent, pattern+randomPart, name)) > maxSocketPath || !filepath.IsAbs(parent) {
		parent = "/tmp"
	}
	dir, err := os.MkdirTemp(parent, pattern)
	if err != nil {
		return nil, "", err
	}
	r.dirs, addr = append(r.dirs, dir), filepath.Join(dir, name)
	l, err := net.Listen("unix", addr)
	return l, addr, err
}

func (r *Relay) accept(l net.Listener, server address.Server) {
	for {
		client, err := l.Accept()
		if err != nil {
			if !errors.Is(err, net.ErrClosed) {
				r.hooks.Fail(fmt.Errorf("accept a connection for %s: %w", server.Address, err))
			}
			return
		}
		r.running.Go(func() { r.carry(client, server) })
	}
}

const dialTimeout = 10 * time.Second

// carry returns when a connection has ended.
func (r *Relay) carry(client net.Conn, server address.Server) {
	c := &conn{client: client, to: server, relay: r.ctx}
	if server.NeedsName {
		c.vet = r.requireName(server)
	}
	defer c.End(true) // unless it has ended in order
	if !r.add(c) {
		return
	}
	defer r.remove(c)
	if !c.setFilter(r.hooks.Open) {
		return
	}
	carrying, end := context.WithCancel(context.Background())
	defer end()
	dialer := net.Dialer{Timeout: dialTimeout, Control: func(_, _ string, socket syscall.RawConn) error {
		return socket.Control(func(fd uintptr) {
			id := sockets.ID(fd)
			owned.Store(id, true)
			context.AfterFunc(carrying, func() { owned.Delete(id) })
		})
	}}
	far, err := dialer.DialContext(r.ctx, server.Network, server.Address)
	switch {
	case err == nil:
		c.run(far)
	case r.ctx.Err() == nil:
		r.hooks.Fail(fmt.Errorf("cannot reach the server that was passed to via: %w: start it, or correct its address", err))
	}
}

// requireName returns the vet function of a new connection, which keeps a handshake without a name from the server.
func (r *Relay) requireName(server address.Server) func([]byte) error {
	var o opening
	return func(b []byte) error {
		if !o.lacksName(b) {
			return nil
		}
		err := server.NameError()
		r.hooks.Fail(err)
		return err
	}
}

// owned has the addresses on which the relays of this process listen, and the IDs of the sockets from which they dial.
var owned sync.Map

// Owns reports whether a connection leads to a relay of this process, or comes from one.
func Owns(c sockets.Conn) bool {
	_, isTo := owned.Load(c.Server)
	_, isFrom := owned.Load(c.ID)
	return isTo || isFrom
}

// add reports whether the relay still takes connections.
func (r *Relay) add(c *conn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() == nil {
		r.conns[c] = true
	}
	return r.conns[c]
}

func (r *Relay) remove(c *conn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.conns, c)
}

// Refilter calls the Open function of the hooks again for each connection. No filter may be blocking.
func (r *Relay) Refilter() {
	r.mu.Lock()
	conns := slices.Collect(maps.Keys(r.conns))
	r.mu.Unlock()
	for _, c := range conns {
		c.setFilter(r.hooks.Open)
	}
}

// Cut resets all connections, and each later one. The addresses stay taken until Close, or a client that keeps dialing could reach
// whatever gets its port next.
func (r *Relay) Cut() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cut()
	for c := range r.conns {
		c.End(true)
	}
}

// lastWords is how long Close lets the connections pass on what a client has said as it closed them.
const lastWords = 20 * time.Millisecond

// Close ends all connections, and returns when the relay has no goroutine, address or file left. No filter may be blocking.
func (r *Relay) Close() {
	r.mu.Lock()
	r.closed = true
	for _, l := range r.listeners {
		l.Close()
	}
	r.mu.Unlock()
	done := make(chan struct{})
	go func() {
		r.running.Wait()
		close(done)
	}()
	sleep.UntilClosed(context.Background(), done, lastWords)
	r.Cut()
	<-done
	for _, dir := range r.dirs {
		os.RemoveAll(dir)
	}
}
