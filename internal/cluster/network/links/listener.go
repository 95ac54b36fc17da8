package links

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/network"
)

// A listener is where connections to a port of a node arrive. A deadline in the past asks its goroutine to signal when it has
// emptied the backlog.
type listener struct {
	*net.TCPListener
	node    int
	flushed chan struct{}

	addr, behind netip.AddrPort // that others dial, and that the node binds
	resumed      chan struct{}  // it listens again, after it has refused dials
	hasHeld      atomic.Bool    // it has held dials at some time

	// These change only while both the Network's setting and dialing are locked.
	door              door
	isDown, isRetired bool

	drops uint32 // the count of dropped packets when it was last polled
}

// accept turns a listener's connections into links until the listener is closed.
func (n *Network) accept(l *listener) {
	evidenceItems := -1 // connections to accept before a flush is answered; -1 if none waits
	for {
		c, err := l.AcceptTCP()
		switch {
		case err == nil:
			link := newLink(c, l.node, &n.shortage)
			if l.hasHeld.Load() {
				unhold(link)
			}
			n.admit(link, l)
			evidenceItems = max(evidenceItems-1, -1)
		case errors.Is(err, os.ErrDeadlineExceeded):
			l.SetDeadline(time.Time{})
			evidenceItems = backlog(l.TCPListener)
		case errors.Is(err, net.ErrClosed):
			return
		case errors.Is(err, syscall.EINVAL): // it refuses dials
			select {
			case <-l.resumed:
			case <-n.done:
			}
		default:
			if scarce(err) && n.shortage.lasts() && !n.shortage.lend() {
				n.fail(fmt.Sprintf("connections to node-%d had to wait", l.node+1), err)
			}
			time.Sleep(scarcePause) // out of descriptors, for the moment
		}
		if evidenceItems == 0 {
			evidenceItems = -1
			select {
			case l.flushed <- struct{}{}:
			default:
			}
		}
	}
}

// admit makes a new connection to a listener one of the Network's links.
func (n *Network) admit(l *link, at *listener) {
	n.mu.Lock()
	n.links[l] = true
	n.mu.Unlock()
	n.going.Go(func() { n.connect(l, at.behind) })
}

// flushTimeout bounds the wait for a backlog, which cannot be emptied without descriptors.
const flushTimeout = 5 * time.Second

// flush returns when n.links has every connection to the pairs' nodes whose dial has returned. The kernel completes a dial before
// the proxy accepts it. n.setting is held.
func (n *Network) flush(pairs []network.Pair) {
	nodes := make(map[int]bool)
	for _, p := range pairs {
		nodes[p.From], nodes[p.To] = true, true
	}
	n.mu.Lock()
	all := n.listeners
	n.mu.Unlock()
	var asked []*listener
	for _, l := range all {
		select {
		case <-l.flushed: // the answer to an earlier flush that has timed out
		default:
		}
		if nodes[l.node] && l.door != refusing && l.SetDeadline(longAgo) == nil {
			asked = append(asked, l)
		}
	}
	timeout := time.After(flushTimeout)
	for _, l := range asked {
		select {
		case <-l.flushed:
		case <-timeout:
			return
		case <-n.done:
			return
		}
	}
}
