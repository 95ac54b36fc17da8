//go:build linux && (amd64 || arm64)

package netstack

import (
	"net/netip"
	"slices"
	"syscall"
)

// This file has the broadcasts of UDP. They reach the hosts of the sender's cluster and the test, each over its own link.

var (
	limitedBroadcast = netip.AddrFrom4([4]byte{255, 255, 255, 255})
	subnetBroadcast  = netip.AddrFrom4([4]byte{10, 213, 255, 255}) // of eth0: see privateAddress
)

// isBroadcast reports whether an address stands for all hosts. That is never so for TCP.
func (s *Socket) isBroadcast(ip netip.Addr) bool {
	return s.Type == syscall.SOCK_DGRAM && (ip == limitedBroadcast || ip == subnetBroadcast)
}

// hears reports whether a bound socket gets the broadcasts to an address. As on Linux, one at a unicast address gets none.
func (s *Socket) hears(broadcast netip.Addr) bool { return s.covers(s.Local.IP.Addr(), broadcast) }

// hearers returns the sockets of all hosts that get the broadcasts to an address.
func (s *Socket) hearers(a netip.AddrPort) []*Socket {
	all := slices.Clone(s.host.net.bound[s.bindingOf(Addr{IP: a})])
	return slices.DeleteFunc(all, func(other *Socket) bool { return !other.hears(a.Addr()) })
}

// broadcast sends a copy of a datagram to each host that listens for it, including the socket's own.
func (s *Socket) broadcast(d *datagram) {
	var reached []*Host
	for _, r := range s.hearers(d.To.IP) {
		h := r.host
		if slices.Contains(reached, h) || !h.isNeighbor(s.host) && !h.isClient && !s.host.isClient {
			continue
		}
		reached = append(reached, h)
		p := s.broadcastPathTo(h, d.To.IP)
		own := *d
		own.From = s.sender(&d.Header, &p)
		s.transmitDatagram(&own, &p)
	}
}

// broadcastPathTo returns the path of one copy. It leads to the host's private address, so that a reply comes from there.
func (s *Socket) broadcastPathTo(h *Host, a netip.AddrPort) path {
	private := netip.AddrPortFrom(h.private, a.Port())
	p := path{dialed: private, to: Addr{IP: private}, broadcast: a, host: h, there: h.loopback, back: h.loopback}
	p.exposeToFaults(s.host)
	return p
}

// deliverBroadcast gives a copy to each socket of a host that listens for it. Nobody answers a broadcast with an ICMP error.
func (s *Socket) deliverBroadcast(d *datagram, p *path) {
	for _, r := range s.hearers(p.broadcast) {
		if r.host == p.host && r.accepts(d.From) {
			own := *d
			r.admitDatagram(&own, Addr{IP: p.broadcast}, p, s.host)
		}
	}
}
