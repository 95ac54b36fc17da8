//go:build linux && (amd64 || arm64)

package netstack

import (
	"fmt"
	"net/netip"
	"slices"
	"syscall"

	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file gives sockets their addresses.

// A binding is what sockets compete for.
type binding struct {
	kind  int
	port  uint16
	name  string
	inode uint64
}

func (s *Socket) bindingOf(a Addr) binding {
	if a.Inode != 0 {
		return binding{inode: a.Inode}
	}
	return binding{kind: s.Type, port: a.IP.Port(), name: a.Name}
}

// An endpoint is an address of TCP or UDP, by which the Net remembers who has bound it.
type endpoint struct {
	kind int
	port uint16
	ip   netip.Addr // zero for all addresses at which a host receives from its localhost
}

func (s *Socket) endpointOf(a netip.AddrPort) endpoint {
	e := endpoint{kind: s.Type, port: a.Port()}
	if ip := a.Addr(); !ip.IsUnspecified() && !isLocalhost(ip) && !s.host.isNamed(ip) {
		e.ip = ip
	}
	return e
}

// fixedOn returns the nodes that have ever asked for a port of their localhost by its number.
func (s *Socket) fixedOn(port uint16) []*Host {
	return s.host.net.fixed[endpoint{kind: s.Type, port: port}]
}

// The ephemeral ports of Linux.
const (
	firstPort = 32768
	ports     = 28232
)

// EphemeralPorts returns ip_local_port_range.
func EphemeralPorts() (first, last int) { return firstPort, firstPort + ports - 1 }

// Bind is bind(2).
func (s *Socket) Bind(a Addr) syscall.Errno {
	ip := a.IP.Addr()
	switch {
	case s.IsInternet() && (!s.host.canBind(ip) && !s.isBroadcast(ip) || s.host.retired[s.endpointOf(a.IP)]):
		return syscall.EADDRNOTAVAIL
	case s.isBound, s.conn != nil, ip.Is4() && s.isV6Only():
		return syscall.EINVAL
	}
	isFixed := a.IP.Port() != 0
	var isFree bool
	switch {
	case s.IsInternet() && !isFixed:
		a, isFree = s.freePort(ip)
	case !s.IsInternet() && a.Name == "":
		a, isFree = s.freeName(), true
	default:
		isFree = !s.conflicts(a)
	}
	if !isFree {
		return syscall.EADDRINUSE
	}
	if s.option(unix.SO_REUSEPORT) != 0 && s.Type == syscall.SOCK_DGRAM {
		s.noteSharing(a)
	}
	s.Local = a
	s.isBound = true
	s.isFixed = isFixed
	n := s.host.net
	n.bound[s.bindingOf(a)] = append(n.bound[s.bindingOf(a)], s)
	if s.IsInternet() {
		s.recordBind()
	}
	return 0
}

// noteSharing is called before a socket begins to receive at an address. Of several there, the first gets everything.
func (s *Socket) noteSharing(a Addr) {
	if other := s.receiverAt(s.host, a); other != nil && other != s && other.Local == a {
		s.host.net.Denied(s.host, "load balancing with SO_REUSEPORT")
	}
}

func (h *Host) canBind(ip netip.Addr) bool {
	if h.net.named[ip] != nil {
		return h.isNamed(ip) || h.isOfTest(ip)
	}
	return ip.IsLoopback() || ip.IsUnspecified()
}

// freePort returns an ephemeral port that no host uses, so that all can reach it at localhost.
func (s *Socket) freePort(ip netip.Addr) (Addr, bool) {
	if a, ok := s.reusedPort(ip); ok {
		return a, true
	}
	h, step := s.host, uint16(1)
	if h.net.ScattersPorts {
		step = 1009 // a prime, so that all ports get their turn
	}
	for range ports {
		h.port = firstPort + (h.port+step-firstPort)%ports
		a := Addr{IP: netip.AddrPortFrom(ip, h.port)}
		if s.isUnused(a) {
			return a, true
		}
	}
	return Addr{}, false
}

func (s *Socket) isUnused(a Addr) bool {
	return s.host.net.bound[s.bindingOf(a)] == nil && s.fixedOn(a.IP.Port()) == nil && !s.overlapsRoute(a.IP) && !s.host.retired[s.endpointOf(a.IP)]
}

// freeName is the "Autobind feature" of unix(7).
func (s *Socket) freeName() Addr {
	for i := 0; ; i++ {
		if a := (Addr{Name: fmt.Sprintf("@%05x", i)}); !s.conflicts(a) {
			return a
		}
	}
}

// recordBind notes what still decides paths when the socket has been closed.
func (s *Socket) recordBind() {
	n := s.host.net
	e := s.endpointOf(s.Local.IP)
	s.noteTakeover(n.owners[e])
	n.owners[e] = s.host
	s.isLeased = n.leaseHolder(s.Local.IP) != nil
	if s.Type == syscall.SOCK_DGRAM && s.host.test != nil && !s.isClient {
		n.carriesDatagrams = true
	}
	// To find a port for another host, a program binds port 0, or a test tries a number. It must then reach that host.
	if !s.isFixed || s.host.isClient {
		return
	}
	if !slices.Contains(n.fixed[e], s.host) {
		n.fixed[e] = append(n.fixed[e], s.host)
	}
	if s.Type == syscall.SOCK_DGRAM {
		n.carriesDatagrams = true
	}
}

// autobind gives an Internet socket a port, unless it has one.
func (s *Socket) autobind() syscall.Errno {
	if s.isBound || !s.IsInternet() {
		return 0
	}
	s.isClient = true
	return s.Bind(s.Local)
}

// covers reports whether the socket, if it is bound to one address, thereby has another.
func (s *Socket) covers(bound, ip netip.Addr) bool {
	switch bound {
	case any4:
		return ip.Is4()
	case any6:
		return ip.Is6() || !s.isV6Only()
	}
	return bound == ip
}

// overlapsRoute reports whether a route would take traffic away from the socket at an address.
func (s *Socket) overlapsRoute(a netip.AddrPort) bool {
	if s.covers(a.Addr(), loopback4) {
		a = netip.AddrPortFrom(loopback4, a.Port())
	}
	return s.host.net.routes[a].host != nil
}

// conflicts reports whether another socket, or a route, keeps s from using an address.
func (s *Socket) conflicts(a Addr) bool {
	n := s.host.net
	isLeased := n.leaseHolder(a.IP) != nil
	return s.overlapsRoute(a.IP) || slices.ContainsFunc(n.bound[s.bindingOf(a)], func(other *Socket) bool {
		ours, theirs := a.IP.Addr(), other.Local.IP.Addr()
		switch {
		case other == s:
			return false
		case !s.IsInternet():
			return true
		case other.host != s.host:
			return isLeased && ours == theirs && !s.mayShare(other)
		}
		return (s.covers(ours, theirs) || other.covers(theirs, ours)) && !s.mayShare(other)
	})
}

// hasTwin reports whether another socket of the host has a connection from a local address to a remote one.
func (s *Socket) hasTwin(local, remote netip.AddrPort) bool {
	return slices.ContainsFunc(s.host.net.bound[s.bindingOf(s.Local)], func(other *Socket) bool {
		isOpen := other.state == connecting || other.isConnected()
		return isOpen && other.host == s.host && other.Local.IP == local && other.remote.IP == remote
	})
}

func (s *Socket) mayShare(other *Socket) bool {
	both := func(name int) bool { return s.option(name) != 0 && other.option(name) != 0 }
	return both(unix.SO_REUSEPORT) || (both(syscall.SO_REUSEADDR) && other.state != listening)
}
