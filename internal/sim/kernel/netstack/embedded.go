//go:build linux && (amd64 || arm64)

package netstack

import (
	"net/netip"
	"slices"
	"syscall"
)

// This file has the hosts of embedded nodes. Their harness takes them for the test's machine, and declares no ports.

// Embed lets the host bind the addresses of the test's, and exposes all of its ports to the faults of the test's links.
func (h *Host) Embed(test *Host) { h.test = test }

// Retire takes all addresses from a host that it has ever bound, except at one port. That is how a node moves whose server chooses its own address.
func (h *Host) Retire(except uint16) {
	if h.retired == nil {
		h.retired = make(map[endpoint]bool)
	}
	for e, owner := range h.net.owners {
		if owner == h && e.port != except {
			h.retired[e] = true
		}
	}
}

// isOfTest reports whether an address belongs to the host in which h is embedded.
func (h *Host) isOfTest(ip netip.Addr) bool { return h.test != nil && h.test.isNamed(ip) }

// embeddedReceiver returns the embedded host that listens on an address of the test's host, or nil.
func (s *Socket) embeddedReceiver(a netip.AddrPort) *Host {
	for _, h := range s.receivingHosts(a) {
		if h.isOfTest(a.Addr()) {
			return h
		}
	}
	return nil
}

// MoveTo gives a socket of the test to an embedded node, together with the connections that wait for it.
func (s *Socket) MoveTo(h *Host) {
	if !s.IsInternet() {
		return
	}
	for _, c := range h.net.Conns() {
		end := c.ends[1]
		isOnItsWay := end.state == embryonic && end.host == s.host && end.receiverAt(s.host, end.Local) == s
		if isOnItsWay || slices.Contains(s.backlog, end) {
			end.moveTo(h)
		}
	}
	s.moveTo(h)
}

func (s *Socket) moveTo(h *Host) {
	if s.host = h; s.isBound {
		s.recordBind()
	}
	if s.conn != nil && s.peer.host != h {
		s.link, s.peer.link = h.To(s.peer.host), s.peer.host.To(h)
		s.conn.ends[0].link.dialed()
		h.net.Update()
	}
}

// Remains returns what stands for the socket after its embedded node has died. A connection fails. A listener only falls silent,
// because many loops around Accept or ReadFrom spin on an error.
func (s *Socket) Remains() *Socket {
	r := s.host.NewSocket(s.Family, s.Type)
	r.Local, r.isBound, r.isFixed, r.writeShut = s.Local, true, true, true
	switch {
	case s.state == listening:
		r.state = listening
	case s.Type != syscall.SOCK_DGRAM:
		r.state, r.err = ended, syscall.ECONNRESET
	}
	return r
}

// A takeover is a socket of the test, at an address that an embedded node has had.
type takeover struct {
	socket *Socket
	from   *Host
}

// noteTakeover follows a bind. last is the host that has bound the address before, or nil.
func (s *Socket) noteTakeover(last *Host) {
	if n := s.host.net; last != nil && last.test == s.host && s.isFixed {
		n.takeovers = append(n.takeovers, takeover{s, last})
	}
}

// Replaced returns an embedded host that has a link with a fault, although the test itself now serves at its address. The result may
// be nil.
func (n *Net) Replaced() *Host {
	for _, t := range n.takeovers {
		if t.socket.closed || !t.socket.host.isClient {
			continue
		}
		for other, link := range t.from.links {
			if link.HasFault() || other.links[t.from] != nil && other.links[t.from].HasFault() {
				return t.from
			}
		}
	}
	return nil
}

// HasFault reports whether a fault affects what crosses the link.
func (l *Link) HasFault() bool { return l.Cut || l.isSlow() || l.Loss > 0 }

// noteSend precedes a dial, a write or a datagram.
func (s *Socket) noteSend(to *Host) {
	if sends := s.host.net.Sends; sends != nil && s.IsInternet() {
		sends(s.host, to)
	}
}

// IsListening reports whether the socket accepts connections from other hosts.
func (s *Socket) IsListening() bool { return s.IsInternet() && s.state == listening }
