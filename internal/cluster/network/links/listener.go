package links

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"time"

	"github.com/distkit/dist/internal/cluster/network"
)

// A listener is where connections to a port of a node arrive. A deadline in the past asks its goroutine to signal when it has
// emptied the backlog.
type listener struct {
	*net.TCPListener
	node    int
	flushed chan struct{}
}

// accept turns a listener's connections into links until the listener is closed. to is the address that the node binds.
func (n *Network) accept(l *listener, to netip.AddrPort) {
	owed := -1 // connections to accept before a flush is answered; -1 if none waits
	for {
		c, err := l.AcceptTCP()
		switch {
		case err == nil:
			link := newLink(c, l.node, &n.shortage)
			n.mu.Lock()
			n.links[link] = true
			n.mu.Unlock()
			n.going.Go(func() { n.connect(link, to) })
			owed = max(owed-1, -1)
		case errors.Is(err, os.ErrDeadlineExceeded):
			l.SetDeadline(time.Time{})
			owed = backlog(l.TCPListener)
		case errors.Is(err, net.ErrClosed):
			return
		default:
			if scarce(err) && n.shortage.lasts() && !n.shortage.lend() {
				n.fail(fmt.Sprintf("connections to node-%d had to wait", l.node+1), err)
			}
			time.Sleep(scarcePause) // out of descriptors, for the moment
		}
		if owed == 0 {
			owed = -1
			select {
			case l.flushed <- struct{}{}:
			default:
			}
		}
	}
}

// flushPatience bounds the wait for a backlog, which cannot be emptied without descriptors.
const flushPatience = 5 * time.Second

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
		if nodes[l.node] && l.SetDeadline(longAgo) == nil {
			asked = append(asked, l)
		}
	}
	timeout := time.After(flushPatience)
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
