package links

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/fault"
)

// A link is one connection to a node, with the proxy in its middle.
type link struct {
	from, to int // from outside, too; guarded by the network's mu
	client   *net.TCPConn
	up, down *half // from the client to the node, and back
	shortage *shortage
	counted  fault.Counted

	identifying sync.Mutex                   // also held to change from
	unanswered  atomic.Bool                  // the last bytes that were passed on went to the node
	isClosing   atomic.Bool                  // some end has closed its half
	filter      atomic.Pointer[fault.Filter] // nil unless the link is tapped
	past        past

	ctx    context.Context // until the link has ended
	cancel context.CancelFunc

	mu      sync.Mutex
	changed sync.Cond          // on anything below, and in the halves
	server  *net.TCPConn       // nil until the node has been reached
	holding bool               // the connection waits to be let through to the node
	dialing context.CancelFunc // gives up a try at that; nil if none is made
	ended   bool
	dead    *half // the half whose sender has lost power behind a cut; nil unless the link is half-open
	expired bool  // the survivor's keep-alive, if it has one, counts as due
}

// A half is one direction of a link. Its fields are guarded by the link's mu,
// which is not held while bytes are written.
type half struct {
	*link
	src, dst  *net.TCPConn
	condition network.Condition
	direction atomic.Pointer[direction] // set by the network, before the condition
	connected time.Time                 // when src was set

	writing     bool // something is on its way to dst
	interrupted bool // dst has a deadline that has passed
	parked      bool // something waits for the end of a cut
	unacked     bool // on a real network, the sender would be retransmitting
	muted       bool // src drops all packets

	// What is held back by delay or bandwidth. In between there is nothing here,
	// and whoever reads writes himself.
	queue  []parcel
	queued int           // bytes in queue
	writer bool          // somebody works on the queue
	wake   chan struct{} // the queue's times have changed
	pace   pace
}

// A parcel is what one end has sent: bytes, or that there are no more.
type parcel struct {
	bytes []byte
	what  kind
	due   time.Time

	// isEcho says that it only ends a connection that the other end has closed already. A fault that holds it has hit nothing.
	isEcho bool
}

type kind int

const (
	data  kind = iota
	fin        // the sender has closed its half
	reset      // the sender has reset the connection
)

var errEnded = errors.New("the link has ended")

func newLink(client *net.TCPConn, to int, s *shortage) *link {
	l := &link{from: unasked, to: to, client: client, shortage: s}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	l.changed.L = &l.mu
	l.up = &half{link: l, src: client, connected: time.Now(), wake: make(chan struct{}, 1)}
	l.down = &half{link: l, dst: client, wake: make(chan struct{}, 1)}
	return l
}

// work reaches the node and has bytes flow until both ends have closed. The error
// is about what this process has too few of.
func (l *link) work(dial func(context.Context) (net.Conn, error)) error {
	defer l.end(false)
	server, err := l.reach(dial)
	if err != nil {
		l.end(true) // nobody listens there: a proxy cannot refuse any more
		if scarce(err) {
			return err
		}
		return nil
	}
	l.mu.Lock()
	if l.ended {
		l.mu.Unlock()
		server.SetLinger(0)
		server.Close()
		return nil
	}
	l.server, l.up.dst, l.down.src = server, server, server
	l.down.connected = time.Now()
	l.mu.Unlock()
	var both sync.WaitGroup
	both.Go(l.up.run)
	both.Go(l.down.run)
	both.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.dead != nil && !l.ended { // closing would tell the survivor
		l.changed.Wait()
	}
	return nil
}

// blocked reports whether either direction is cut. l.mu is held.
func (l *link) blocked() bool { return l.up.condition.Cut || l.down.condition.Cut }

// reverse returns the other direction of the link.
func (h *half) reverse() *half {
	if h == h.up {
		return h.down
	}
	return h.up
}

// bars reports whether a cut keeps a new connection from a node. A handshake takes both directions, but a client that loses only
// replies has to get its request through.
func bars(from int, up, down network.Condition) bool { return up.Cut || down.Cut && from != outside }

// barred is bars for the link. l.mu is held.
func (l *link) barred() bool {
	return l.blocked() && bars(l.up.direction.Load().link.From, l.up.condition, l.down.condition)
}

// reach connects to the node as soon as the link is not barred.
func (l *link) reach(dial func(context.Context) (net.Conn, error)) (*net.TCPConn, error) {
	held := false
	for {
		l.mu.Lock()
		for !l.ended && l.barred() {
			l.holding, held = true, true
			l.up.hit(fault.Held)
			l.down.hit(fault.Held)
			l.changed.Wait()
		}
		l.holding = false
		if l.ended {
			l.mu.Unlock()
			return nil, errEnded
		}
		ctx, cancel := context.WithCancel(context.Background())
		l.dialing = cancel
		l.changed.Broadcast()
		l.mu.Unlock()

		var c net.Conn
		err := errEnded
		// Who has given up in the meantime had not been connected, on a network:
		// what it wrote must not arrive now.
		if raw, e := l.client.SyscallConn(); !held || e == nil && !hasLeft(raw) {
			c, err = dial(ctx)
		}
		l.mu.Lock()
		given := ctx.Err() != nil && !l.ended
		l.dialing = nil
		l.changed.Broadcast()
		l.mu.Unlock()
		cancel()
		if err == nil {
			if err = l.shortage.end(); err == nil {
				return c.(*net.TCPConn), nil
			}
			c.Close()
		}
		if given {
			continue
		}
		if !scarce(err) || l.shortage.lasts() {
			return nil, err
		}
		select {
		case <-l.ctx.Done():
		case <-time.After(scarcePause):
		}
	}
}

// end ends the link at once, by a reset at both ends if they are to know that it
// was not in order. It reports whether there was anything to end.
func (l *link) end(hard bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.endLocked(hard)
}

// endLocked is end with l.mu held.
func (l *link) endLocked(hard bool) bool {
	if l.ended {
		return false
	}
	l.ended = true
	l.up.mute(false)
	l.down.mute(false)
	l.cancel()
	l.hurry()
	for _, c := range []*net.TCPConn{l.client, l.server} {
		if c != nil {
			if hard {
				c.SetLinger(0)
			}
			c.Close()
		}
	}
	l.changed.Broadcast()
	return true
}

// holdsReply reports whether something from the node waits at a cut.
func (l *link) holdsReply() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.down.parked
}

// dialPatience is what a connection to a node has to come to be, when somebody
// waits for it.
const dialPatience = time.Second

// hurry bounds the try to reach the node. On loopback it is over in a moment,
// unless the node has more connections waiting than it takes. It is not given up
// at once: the node may have the connection already, and would see it end.
func (l *link) hurry() {
	if l.dialing != nil {
		time.AfterFunc(dialPatience, l.dialing)
	}
}

// longAgo is a deadline that has passed.
var longAgo = time.Unix(1, 0)

// set changes the conditions, and interrupts what is not to happen any more.
func (l *link) set(up, down network.Condition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.up.set(up)
	l.down.set(down)
	if !l.blocked() && l.dead == nil {
		l.up.unacked, l.down.unacked = false, false
	}
	if l.barred() {
		l.hurry()
	}
	l.changed.Broadcast()
}

func (h *half) set(c network.Condition) {
	if c == h.condition {
		return
	}
	if shaped(h.condition) && !shaped(c) {
		for i := range h.queue {
			h.queue[i].due = time.Time{}
		}
		h.pace = pace{}
	}
	h.condition = c
	if c.Cut && h.writing && !h.interrupted {
		h.interrupted = true
		h.dst.SetWriteDeadline(longAgo)
	}
	select {
	case h.wake <- struct{}{}:
	default:
	}
}

// settle returns when what is cut has stopped, and what is not goes on.
func (l *link) settle() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for !l.ended {
		cut := l.barred()
		if !l.up.unsettled() && !l.down.unsettled() && !(cut && l.dialing != nil) && !(!cut && l.holding) {
			return
		}
		l.changed.Wait()
	}
}

func (h *half) unsettled() bool {
	if h.condition.Cut {
		return h.writing
	}
	return h.parked
}

// What is read at once, in bytes: little of most connections, which are many, and as
// much of a stream as makes it as fast as splicing it would.
const (
	smallRead = 4 << 10
	largeRead = 1 << 20
)

// run passes on what src sends, to the end.
func (h *half) run() {
	buf := make([]byte, smallRead)
	for {
		n, err := h.src.Read(buf)
		p := parcel{bytes: buf[:n]}
		if n == 0 {
			switch err {
			case nil:
				continue
			case io.EOF:
				p.what = fin
			default:
				p.what = reset
			}
		}
		if n > 0 {
			h.direction.Load().hear()
		} else {
			p.isEcho = h.isClosing.Swap(true)
		}
		if h.admits(p) && h.pass(p) != nil || p.what != data {
			return
		}
		if n == len(buf) && n < largeRead {
			buf = make([]byte, min(8*n, largeRead))
		}
	}
}

// pass sends a parcel on, or leaves it to the queue. It returns when it may be
// followed by another.
func (h *half) pass(p parcel) error {
	h.mu.Lock()
	if !h.writer && !shaped(h.condition) {
		h.mu.Unlock()
		return h.write(p)
	}
	defer h.mu.Unlock()
	for rest := p.bytes; ; {
		for h.queued > 0 && h.queued >= capacity(h.condition) && !h.ended {
			h.changed.Wait()
		}
		if h.ended {
			return errEnded
		}
		one := parcel{what: p.what, isEcho: p.isEcho}
		size := min(len(rest), piece(h.condition))
		one.bytes, rest = append([]byte(nil), rest[:size]...), rest[size:]
		h.enqueue(one)
		if len(rest) == 0 {
			break
		}
	}
	if p.what == data {
		return nil
	}
	for h.writer { // nothing follows: the half has ended when it is through
		h.changed.Wait()
	}
	return nil
}

// enqueue adds to the queue, and finds out when it is to arrive.
func (h *half) enqueue(p parcel) {
	h.hitFor(p, fault.Slowed)
	p.due = h.pace.next(h.condition, h.direction.Load().chance, len(p.bytes), time.Now())
	h.queue = append(h.queue, p)
	h.queued += len(p.bytes)
	if !h.writer {
		h.writer = true
		go h.workOff()
	}
}

// piece is the most that arrives at once.
func piece(c network.Condition) int {
	if c.Bandwidth == 0 {
		return 256 << 10
	}
	return int(min(256<<10, max(512, c.Bandwidth/100)))
}

// workOff writes what is in the queue, each when it is due.
func (h *half) workOff() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for len(h.queue) > 0 && !h.ended {
		p := h.queue[0]
		if wait := time.Until(p.due); wait > 0 {
			h.mu.Unlock()
			timer := time.NewTimer(wait)
			select {
			case <-timer.C:
			case <-h.wake:
			case <-h.ctx.Done():
			}
			timer.Stop()
			h.mu.Lock()
			continue
		}
		h.queue[0] = parcel{}
		h.queue = h.queue[1:]
		h.mu.Unlock()
		err := h.write(p)
		h.mu.Lock()
		h.queued -= len(p.bytes)
		h.changed.Broadcast()
		if err != nil {
			break
		}
	}
	h.writer = false
	h.changed.Broadcast()
}

// write writes a parcel to dst, while the direction is not cut. Everything that
// arrives there comes through here.
func (h *half) write(p parcel) error {
	for {
		h.mu.Lock()
		h.unacked = h.unacked || h.blocked()
		for h.condition.Cut && !h.ended {
			h.parked = true
			h.hitFor(p, fault.Held)
			h.changed.Wait()
		}
		h.parked = false
		if h.ended {
			h.changed.Broadcast()
			h.mu.Unlock()
			return errEnded
		}
		if h.dead != nil {
			h.unacked = true
			if h != h.dead && !h.blocked() {
				h.endLocked(true)
			}
			h.changed.Broadcast()
			h.mu.Unlock()
			return errHalfOpen
		}
		if h.interrupted {
			h.interrupted = false
			h.dst.SetWriteDeadline(time.Time{})
		}
		h.writing = true
		h.changed.Broadcast()
		h.mu.Unlock()

		var n int
		var err error
		switch p.what {
		case data:
			h.unanswered.Store(h == h.up)
			n, err = h.dst.Write(p.bytes)
		case fin:
			err = h.dst.CloseWrite()
		case reset:
			h.end(true)
		}
		h.mu.Lock()
		h.writing = false
		h.changed.Broadcast()
		h.mu.Unlock()
		p.bytes = p.bytes[n:]
		if err == nil {
			return nil
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			h.refused()
			return err
		}
	}
}

// refused tells src that dst is gone. That comes from dst: it is held up by a
// cut of the other direction.
func (h *half) refused() {
	h.mu.Lock()
	for h.reverse().condition.Cut && !h.ended {
		h.changed.Wait()
	}
	h.mu.Unlock()
	h.end(true)
}
