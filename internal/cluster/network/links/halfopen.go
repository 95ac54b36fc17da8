package links

import (
	"errors"
	"time"

	"github.com/distkit/dist/internal/fault"
)

// Data that waits at a cut stands for data that the sender's kernel would retransmit, so it is lost with the sender's power. The
// other end, the survivor, is left with a half-open connection (RFC 9293, section 3.5.1), and gets a reset only in answer to
// something that it sends.

var errHalfOpen = errors.New("one end of the connection has lost power")

// PowerOff implements fault.Proxy.PowerOff.
func (n *Network) PowerOff(node int, at time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for l := range n.links {
		if l.from == node {
			l.up.losePower(at)
		} else if l.to == node {
			l.down.losePower(at)
		}
	}
	n.review()
}

// losePower discards what the half's sender had sent into a cut, unless it connected after the power failure.
func (h *half) losePower(at time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ended || h.dead == h || !h.condition.Cut || h.src == nil || h.connected.After(at) {
		return
	}
	h.hit(fault.Held) // its FIN, which may not have been read yet
	if h.dst == nil || h.dead != nil {
		h.endLocked(true) // there is no survivor
		return
	}
	h.dead = h
	h.src.SetLinger(0)
	h.src.Close()
	h.changed.Broadcast()
}

// reviewHalfOpen ends a half-open link if its survivor, whose socket is given, would know of the failure by now. l.mu is held.
func (l *link) reviewHalfOpen(survivor peerSocket) {
	switch {
	case l.dead.condition.Cut:
	case !survivor.found: // it may have keep-alives, so it must not wait forever
		l.endLocked(false)
	case l.blocked():
	case l.dead.reverse().unacked, survivor.probes > 0, survivor.keepAlive && l.expired:
		l.endLocked(true)
	}
}

// staysHalfOpen reports whether a link is exempt from the reset that ends a sever. n.mu is held.
func (n *Network) staysHalfOpen(l *link) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.dead != nil && n.senderSocket(l.dead.reverse()).found
}

// eachHalfOpen calls f for each half-open link, with its mutex held. n.mu is held.
func (n *Network) eachHalfOpen(f func(*link)) {
	for l := range n.links {
		l.mu.Lock()
		if l.dead != nil && !l.ended {
			f(l)
		}
		l.mu.Unlock()
	}
}

// HalfOpen implements fault.Proxy.HalfOpen.
func (n *Network) HalfOpen() (count int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.eachHalfOpen(func(*link) { count++ })
	return count
}

// ExpireKeepAlives implements fault.Proxy.ExpireKeepAlives.
func (n *Network) ExpireKeepAlives() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.eachHalfOpen(func(l *link) { l.expired = true })
	n.review()
}

// ResetHalfOpen implements fault.Proxy.ResetHalfOpen.
func (n *Network) ResetHalfOpen() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.eachHalfOpen(func(l *link) { l.endLocked(true) })
}
