package relay

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sweep/exchange/copies/address"
)

// A conn is one connection with the relay in its middle. It implements [fault.Conn].
type conn struct {
	client net.Conn
	to     address.Server
	relay  context.Context // nothing passes once it has ended, though the reset may be yet to come
	// vet, unless it is nil, sees what the server is about to get. Its error resets the connection instead.
	vet func([]byte) error

	mu     sync.Mutex
	server net.Conn // nil until it has been reached; does not change while the filter may be called
	ended  bool

	filtering sync.RWMutex // is read-locked during each call of filter
	filter    fault.Filter // nil until the relay has asked for it
	memory    any          // see Remember; is guarded by filtering
}

// readSize is in bytes.
const readSize = 32 << 10

// run passes on what the filter lets through, until both ends have closed.
func (c *conn) run(server net.Conn) {
	c.mu.Lock()
	c.server = server
	ended := c.ended
	c.mu.Unlock()
	if ended {
		server.Close()
		return
	}
	var replies sync.WaitGroup
	replies.Go(func() { c.pump(fault.Replies) })
	c.pump(fault.Requests)
	replies.Wait()
	c.End(false)
}

// ends returns the sender and the receiver of a direction.
func (c *conn) ends(d fault.Direction) (from, to net.Conn) {
	if d == fault.Requests {
		return c.client, c.server
	}
	return c.server, c.client
}

// setFilter gives the connection the filter that open returns, between two reads. If that is nil, it resets the connection, and
// reports false.
func (c *conn) setFilter(open func(address.Server, fault.Conn) fault.Filter) bool {
	c.filtering.Lock()
	defer c.filtering.Unlock()
	filter := open(c.to, c)
	if filter == nil {
		c.End(true)
		return false
	}
	c.filter = filter
	return true
}

func (c *conn) passes(d fault.Direction, b []byte) bool {
	c.filtering.RLock()
	defer c.filtering.RUnlock()
	return c.filter(d, b)
}

func (c *conn) pump(d fault.Direction) {
	from, _ := c.ends(d)
	for b := make([]byte, readSize); ; {
		n, err := from.Read(b)
		switch {
		case n > 0:
			if c.passes(d, b[:n]) {
				c.Send(d, b[:n])
			}
			continue
		case err == nil:
			continue
		case !c.passes(d, nil):
		case err == io.EOF:
			c.Send(d, nil)
		default:
			c.End(true)
		}
		return
	}
}

// Send implements [fault.Conn].
func (c *conn) Send(d fault.Direction, b []byte) {
	_, to := c.ends(d)
	err := c.relay.Err()
	if err == nil && d == fault.Requests && c.vet != nil {
		err = c.vet(b)
	}
	switch {
	case err != nil:
	case len(b) > 0:
		_, err = to.Write(b)
	default:
		err = to.(interface{ CloseWrite() error }).CloseWrite()
	}
	if err != nil {
		c.End(true)
	}
}

// ReadAhead implements [fault.Conn].
func (c *conn) ReadAhead(d fault.Direction, timeout time.Duration) []byte {
	from, _ := c.ends(d)
	from.SetReadDeadline(time.Now().Add(timeout))
	defer from.SetReadDeadline(time.Time{})
	b := make([]byte, readSize)
	n, err := from.Read(b)
	if n > 0 {
		return b[:n]
	}
	if err != io.EOF && !errors.Is(err, os.ErrDeadlineExceeded) && !errors.Is(err, net.ErrClosed) { // the next read would see an orderly end
		c.End(true)
	}
	return nil
}

// Abandon implements [fault.Conn].
func (c *conn) Abandon() { hangUp(c.client, true) }

// End implements [fault.Conn]. Only its first call counts.
func (c *conn) End(reset bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return
	}
	c.ended = true
	hangUp(c.client, reset)
	if c.server != nil {
		hangUp(c.server, reset)
	}
}

// Remember implements [fault.Conn]. Only the Open function of the hooks may call it.
func (c *conn) Remember(v any) (previous any) {
	previous, c.memory = c.memory, v
	return previous
}

// hangUp closes a socket. A Unix socket has no reset.
func hangUp(socket net.Conn, reset bool) {
	if tcp, ok := socket.(*net.TCPConn); ok && reset {
		tcp.SetLinger(0)
	}
	socket.Close()
}
