// Package inmemory carries the requests of dist.Send between the embedded nodes of a simulation.
//
// A request stays in memory, but its number crosses the simulated network, as an HTTP request on a connection of its own. So each
// fault, each message point and the diagram apply to it as to any other, and none of them has to know of this package.
package inmemory

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/sys/simulated"
)

// A Node is an embedded node.
type Node interface {
	Name() string
	PID() int
}

// A request is one call of Send.
type request struct {
	ctx  context.Context
	fn   func(context.Context)
	done atomic.Bool // orders what fn has written before the caller's reads
}

var (
	requests    sync.Map // of *request, by number, until they arrive
	lastRequest atomic.Int64

	addresses sync.Map // of string, by Node
	listeners sync.Map // of a channel that is closed once that run of a node listens, by process ID
)

// Send has one node run fn for another, and returns once the reply has arrived. After an error, fn may still run.
func Send(ctx context.Context, from, to Node, name string, fn func(context.Context)) error {
	simulated.NoteSender(from.PID(), to.PID())
	r, done := &request{ctx: ctx, fn: fn}, make(chan struct{})
	var result atomic.Pointer[error]
	adopt := simulated.Delegate()
	ended := simulated.GoOn(from.PID(), func() {
		defer close(done)
		defer adopt()()
		result.Store(new(r.send(to, name)))
	})
	if ended == nil {
		return fmt.Errorf("%s is down", from.Name())
	}
	select {
	case <-done:
		return *result.Load()
	case <-ended:
		return fmt.Errorf("%s is down", from.Name())
	case <-ctx.Done():
		return ctx.Err()
	}
}

// send runs on the sender.
func (r *request) send(to Node, name string) error {
	addr, err := addressOf(to)
	if err != nil {
		return err
	}
	if err := awaitListener(r.ctx, to, addr); err != nil {
		return err
	}
	conn, err := new(net.Dialer).DialContext(r.ctx, "tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(r.ctx, func() { conn.Close() })()
	number := lastRequest.Add(1)
	requests.Store(number, r)
	if _, err := fmt.Fprintf(conn, "POST %s%s?%d HTTP/1.1\r\nHost: %s\r\n\r\n", point.SendPath, url.PathEscape(name), number, to.Name()); err != nil {
		requests.Delete(number)
		return err
	}
	if _, err := readHead(conn); err != nil {
		return err
	}
	if !r.done.Load() {
		return syscall.ECONNRESET
	}
	return nil
}

// addressOf returns where a node takes requests.
func addressOf(n Node) (string, error) {
	if addr, ok := addresses.Load(n); ok {
		return addr.(string), nil
	}
	ips, err := net.DefaultResolver.LookupNetIP(context.Background(), "ip4", n.Name())
	if err != nil {
		return "", err
	}
	addr := netip.AddrPortFrom(ips[0].Unmap(), simulated.SendPort).String()
	addresses.Store(n, addr)
	return addr, nil
}

// awaitListener has the current run of a node listen, unless it does. If the node is down, the dial is going to tell.
func awaitListener(ctx context.Context, n Node, addr string) error {
	pid := n.PID()
	known, isKnown := listeners.LoadOrStore(pid, make(chan struct{}))
	ready := known.(chan struct{})
	select {
	case <-ready:
		return nil
	default:
	}
	ended := simulated.GoOn(pid, func() {
		if !isKnown {
			listen(addr, ready)
		}
	})
	if ended == nil {
		return nil
	}
	select {
	case <-ready:
	case <-ended:
	case <-ctx.Done():
	}
	return ctx.Err()
}

// listen runs on the receiver.
func listen(addr string, ready chan<- struct{}) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		panic(fmt.Sprintf("dist: take the requests of dist.Send: %v: give the server another port", err))
	}
	close(ready)
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go serve(conn)
	}
}

// serve runs the request of a connection. Its context ends when the sender is known to have given up.
func serve(conn net.Conn) {
	defer conn.Close()
	line, err := readHead(conn)
	var number int64
	_, query, _ := strings.Cut(line, "?")
	fmt.Sscan(query, &number) // any other client finds no request
	found, ok := requests.LoadAndDelete(number)
	if err != nil || !ok {
		return
	}
	r := found.(*request)
	ctx, cancel := context.WithCancel(context.WithoutCancel(r.ctx))
	defer cancel()
	go func() {
		conn.Read(make([]byte, 1))
		cancel()
	}()
	simulated.Visit(simulated.OfSend)
	r.fn(ctx)
	r.done.Store(true)
	io.WriteString(conn, "HTTP/1.1 204 No Content\r\n\r\n")
}

// readHead reads a message of HTTP without a body, and returns its first line.
func readHead(conn net.Conn) (first string, _ error) {
	for lines := bufio.NewReaderSize(conn, 256); ; {
		line, err := lines.ReadString('\n')
		switch {
		case err == io.EOF:
			return "", io.ErrUnexpectedEOF
		case err != nil, line == "\r\n":
			return first, err
		case first == "":
			first = line
		}
	}
}
