package links

import (
	"maps"
	"time"

	"github.com/distkit/dist/internal/fault"
)

// The kernel answers TCP keep-alive probes on behalf of the proxy. To make them fail, the proxy mutes its socket, which then drops
// every packet. The peer times out by its own settings, which dist need not know. A muted socket also drops data, which has to
// count as a hit, or to pass if only the other direction is severed. So a socket is muted only while its peer is idle and about
// to probe. Data that is sent just then arrives with its first retransmission.

const (
	reviewInterval = 100 * time.Millisecond // less than the shortest retransmission timeout
	minIdle        = 500 * time.Millisecond // less than the shortest TCP_KEEPIDLE
	muteAhead      = time.Second            // of a probe, so that a late review does not miss it
)

// A peerSocket describes the socket at the other end of one of the proxy's connections.
type peerSocket struct {
	found     bool          // false if it is gone, or cannot be inspected
	keepAlive bool          // its keep-alive timer is running, and it has nothing to retransmit
	due       time.Duration // until that timer expires
	probes    int           // unanswered keep-alive probes
	idle      time.Duration // since the last data in either direction
}

func (s peerSocket) probing() bool {
	return s.keepAlive && s.idle >= minIdle && (s.probes > 0 || s.due <= muteAhead)
}

// SetSevered implements fault.Proxy.SetSevered.
func (n *Network) SetSevered(links map[fault.Target]bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.severed = maps.Clone(links)
	n.review()
}

// review brings severed and half-open links up to date with their peers' sockets, and repeats while there are any: the kernel has
// no event for a probe. n.mu is held.
func (n *Network) review() {
	again := len(n.severed) > 0
	for l := range n.links {
		again = n.reviewLink(l) || again
	}
	if n.nextReview != nil {
		n.nextReview.Stop()
	}
	if again && !n.closed {
		n.nextReview = time.AfterFunc(reviewInterval, func() {
			n.mu.Lock()
			defer n.mu.Unlock()
			n.review()
		})
	}
}

// reviewLink reviews one link, and reports whether its keep-alives have to fail. n.mu is held.
func (n *Network) reviewLink(l *link) (failing bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	// A probe and its answer need both directions.
	failing = l.dead != nil || n.severed[fault.Target{From: l.from, To: l.to}] || n.severed[fault.Target{From: l.to, To: l.from}]
	for _, h := range []*half{l.up, l.down} {
		if l.ended || h == l.dead || h.src == nil || !failing && !h.muted {
			continue
		}
		peer := n.senderSocket(h)
		if h.muted && !peer.found {
			h.src.SetReadDeadline(longAgo) // stands in for the peer's reset, which was dropped
		}
		if h.muted && (peer.probes > 0 || !peer.found) { // a probe has gone unanswered
			l.up.hit(fault.Held)
			l.down.hit(fault.Held)
		}
		h.mute(failing && peer.probing())
		if l.dead != nil {
			l.reviewHalfOpen(peer)
		}
	}
	return failing && !l.ended
}

// senderSocket inspects the socket of a half's sender. That of a container is hidden behind a relay. n.mu and h.mu are held.
func (n *Network) senderSocket(h *half) peerSocket {
	sender := h.to
	if h == h.up {
		sender = h.from
	}
	for _, container := range n.hosts {
		if container == sender {
			return peerSocket{}
		}
	}
	return n.finder.peerOf(h.src)
}

// mute sets whether packets from the half's sender are dropped. h.mu is held.
func (h *half) mute(on bool) {
	if on != h.muted {
		h.muted = on
		h.src.SetKeepAlive(!on) // the proxy's own probes would fail, too
		dropIncoming(h.src, on)
	}
}
