//go:build linux && (amd64 || arm64)

package netstack

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"syscall"
)

// This file decides which host and which socket an address leads to, and over which links.

// A path leads from a socket to an address. Its host is settled before anything is sent, so nothing can arrive there that has
// bypassed the faults of its links.
type path struct {
	dialed      netip.AddrPort // never a wildcard
	to          Addr           // behind any route
	broadcast   netip.AddrPort // zero unless the path is that of one copy of a broadcast
	host        *Host
	there, back *Link
}

func (p *path) isRouted() bool    { return p.dialed != p.to.IP }
func (p *path) isByName() bool    { return p.host.isNamed(p.dialed.Addr()) }
func (p *path) meetsFaults() bool { return p.there.from != nil }

// exposeToFaults gives the path the links between its hosts.
func (p *path) exposeToFaults(from *Host) {
	if from != p.host {
		p.there, p.back = from.To(p.host), p.host.To(from)
	}
}

func (s *Socket) pathTo(a Addr) (path, syscall.Errno) {
	if !s.IsInternet() {
		return s.unixPathTo(a)
	}
	dialed, errno := s.destination(a.IP)
	if errno != 0 {
		return path{}, errno
	}
	if !s.host.net.exists(dialed.Addr()) {
		return path{}, syscall.ENETUNREACH
	}
	p := path{dialed: dialed}
	p.host, p.to.IP = s.resolve(dialed)
	p.there, p.back = s.host.own, p.host.own
	if p.host == s.host {
		p.there, p.back = s.host.loopback, s.host.loopback
	}
	if !p.host.isClient && (!s.host.isClient || s.isPublic(&p)) {
		p.exposeToFaults(s.host)
	}
	return p, 0
}

// isPublic reports whether a path leads to a node as its users would reach it. A client's other paths are for probes, and
// bypass faults as they bypass the proxies of real nodes.
func (s *Socket) isPublic(p *path) bool {
	switch {
	case p.host.test != nil:
		return true
	case !p.host.hasRoutes: // the test has no network faults
		return false
	case p.isRouted(), p.isByName():
		return true
	}
	return p.dialed.Addr() == p.host.public && s.isToFixedPort(p)
}

func (s *Socket) isToFixedPort(p *path) bool {
	return slices.Contains(s.fixedOn(p.dialed.Port()), p.host)
}

// destination checks that the socket's version of IP and its options allow an address, and replaces a wildcard with localhost.
func (s *Socket) destination(a netip.AddrPort) (netip.AddrPort, syscall.Errno) {
	local, ip := s.Local.IP.Addr(), a.Addr()
	switch ip {
	case any4:
		ip = loopback4
	case any6:
		ip = ofVersion(local, loopback4, loopback6)
	}
	switch {
	case ip.Is6() && local.Is4():
		return a, syscall.EAFNOSUPPORT
	case ip.Is4() && local.Is6() && !s.covers(local, ip):
		return a, syscall.ENETUNREACH
	case s.isBroadcast(ip) && s.option(syscall.SO_BROADCAST) == 0:
		return a, syscall.EACCES
	}
	return netip.AddrPortFrom(ip, a.Port()), 0
}

// resolve returns the host that an address leads to, and the address there.
func (s *Socket) resolve(a netip.AddrPort) (*Host, netip.AddrPort) {
	n := s.host.net
	if r, ok := n.routes[a]; ok {
		return r.host, r.behind
	}
	if isLocalhost(a.Addr()) && n.leasedPorts[a] == nil { // a shortcut for most replies
		return s.loopbackHost(a), a
	}
	if h := n.leaseHolder(a); h != nil {
		if receiver := s.receiverAt(h, Addr{IP: a}); receiver != nil {
			return receiver.host, a
		}
		return h, a
	}
	if namesakes := n.named[a.Addr()]; namesakes != nil {
		if h := s.embeddedReceiver(a); h != nil {
			return h, a
		}
		return s.resolveName(s.namedHost(namesakes, a), a)
	}
	return s.loopbackHost(a), a
}

// resolveName is like resolve, for an address of a host's name.
func (s *Socket) resolveName(h *Host, a netip.AddrPort) (*Host, netip.AddrPort) {
	if behind, ok := h.declared[a.Port()]; ok {
		return h, netip.AddrPortFrom(a.Addr(), behind.Port())
	}
	if h == s.host && s.fixedOn(a.Port()) == nil { // on real nodes, a program reaches the others by its own host name
		local := netip.AddrPortFrom(ofVersion(a.Addr(), loopback4, loopback6), a.Port())
		if others := s.receivingHosts(local); len(others) == 1 && others[0] != h {
			return others[0], local
		}
	}
	return h, a
}

// loopbackHost returns the host for an address that each has for itself. Real nodes share such addresses, so a host that has
// no use for a port reaches the only one that has. If there is none, the result is the caller's host, which refuses.
func (s *Socket) loopbackHost(a netip.AddrPort) *Host {
	n := s.host.net
	if all := n.bound[s.bindingOf(Addr{IP: a})]; len(all) == 1 && !all[0].isFixed && all[0].match(a.Addr()) != noMatch {
		return all[0].host // an ephemeral port exists once
	}
	receivers := s.receivingHosts(a)
	if slices.Contains(receivers, s.host) || slices.Contains(n.fixed[s.endpointOf(a)], s.host) {
		return s.host
	}
	if len(receivers) > 0 {
		return s.onlyHost(receivers, a)
	}
	if last := n.owners[s.endpointOf(a)]; last != nil && last.isOff {
		return last
	}
	return s.host
}

// namedHost returns the one of the hosts with a name that the socket means. Outside their clusters, the port tells them apart.
func (s *Socket) namedHost(namesakes []*Host, a netip.AddrPort) *Host {
	if i := slices.IndexFunc(namesakes, s.host.isNeighbor); i >= 0 {
		return namesakes[i]
	}
	for _, h := range slices.Backward(namesakes) {
		if h.declared[a.Port()].IsValid() {
			return h
		}
	}
	if receivers := s.receivingHosts(a); len(receivers) > 0 {
		return s.onlyHost(receivers, a)
	}
	return namesakes[len(namesakes)-1]
}

func (h *Host) isNeighbor(other *Host) bool { return h.Cluster == other.Cluster }

// onlyHost returns the only candidate, or the only one of the socket's cluster. Rather than guess, it returns the socket's own host.
func (s *Socket) onlyHost(candidates []*Host, a netip.AddrPort) *Host {
	if len(candidates) > 1 {
		candidates = slices.DeleteFunc(candidates, func(h *Host) bool { return !s.host.isNeighbor(h) })
	}
	if len(candidates) == 1 {
		return candidates[0]
	}
	what := a.String()
	if namesakes := s.host.net.named[a.Addr()]; namesakes != nil {
		what = fmt.Sprintf("%s:%d", namesakes[0].Hostname, a.Port())
	}
	s.host.net.Denied(s.host, "a choice among the hosts that listen on "+what)
	return s.host
}

// receivingHosts returns the hosts that have a socket for an address.
func (s *Socket) receivingHosts(a netip.AddrPort) (hosts []*Host) {
	for _, other := range s.host.net.bound[s.bindingOf(Addr{IP: a})] {
		if other.match(a.Addr()) != noMatch && !slices.Contains(hosts, other.host) {
			hosts = append(hosts, other.host)
		}
	}
	return hosts
}

// receiverAt returns the socket that gets what s sends to an address of a host, or nil. Unix sockets and leased addresses are
// the same for all hosts.
func (s *Socket) receiverAt(h *Host, a Addr) (found *Socket) {
	best := matchesLocalhost
	for _, other := range s.host.net.bound[s.bindingOf(a)] {
		isGlobal := !s.IsInternet() || (other.isLeased && other.Local.IP == a.IP)
		if other.host != h && !isGlobal {
			continue
		}
		switch m := other.match(a.IP.Addr()); {
		case m == matchesExactly:
			return other
		case m >= best:
			found, best = other, m
		}
	}
	return found
}

// A match says how well a bound socket fits an address. Greater is better.
type match int

const (
	noMatch          match = iota
	matchesLocalhost       // like matchesName, for a socket at localhost
	matchesName            // the host's name stands for any of its addresses
	matchesDualStack
	matchesWildcard
	matchesExactly
)

func (s *Socket) match(ip netip.Addr) match {
	h := s.host
	local := s.Local.IP.Addr()
	sameVersion := local.Is4() == ip.Is4()
	switch {
	case s.Type != syscall.SOCK_DGRAM && s.state != listening:
		return noMatch
	case local == ip:
		return matchesExactly
	case !isLocalhost(ip) && !h.canBind(ip): // another host's name
		return noMatch
	case s.covers(local, ip) && sameVersion:
		return matchesWildcard
	case s.covers(local, ip):
		return matchesDualStack
	case sameVersion && h.isNamed(ip) && isLocalhost(local):
		return matchesLocalhost
	case sameVersion && (h.isNamed(ip) || h.isNamed(local)):
		return matchesName
	}
	return noMatch
}

// source returns the address that a bound socket sends from on a path. A reply to it has to lead back to the socket.
func (s *Socket) source(p *path) Addr {
	ip := s.Local.IP.Addr()
	if s.isLeased || !(ip.IsUnspecified() || isLocalhost(ip) || s.isBroadcast(ip)) {
		return s.Local
	}
	return Addr{IP: netip.AddrPortFrom(s.sourceIP(p), s.Local.IP.Port())}
}

// sourceIP chooses the source for a socket that is bound to localhost or a wildcard.
func (s *Socket) sourceIP(p *path) netip.Addr {
	h := s.host
	to := p.dialed.Addr()
	port := s.Local.IP.Port()
	named := ofVersion(to, h.v4, h.v6)
	localhost := ofVersion(to, loopback4, loopback6)
	switch {
	case to == p.host.private:
		return h.private
	case p.isByName() && !h.isClient:
		return named
	case !s.isFixed, p.host == h && to != h.public:
		return localhost
	}
	// A program that knows its peers by their public addresses has to recognize the sender.
	mayBePublic := s.Local.IP.Addr().IsUnspecified() && to == p.host.public
	isContested := slices.ContainsFunc(s.fixedOn(port), func(other *Host) bool { return other != h })
	switch {
	case mayBePublic && h.declared[port].IsValid():
		return h.declared[port].Addr()
	case mayBePublic && isContested:
		return cmp.Or(h.public, named)
	case isContested:
		return named
	}
	return localhost
}

// localFor returns the address at which the socket has received what was sent to another.
func (s *Socket) localFor(to Addr) Addr {
	if s.Local.IP.Addr().IsUnspecified() || !s.IsInternet() {
		return to
	}
	return s.Local
}

// ConnectsByRoute reports whether connect(2) succeeds for an address that no host has. For UDP it sends nothing, and only picks the
// source address of the route, so programs call it to learn their own address. The routes are those of eth0, which has no IPv6.
func (s *Socket) ConnectsByRoute(to netip.AddrPort) bool {
	ip, local := to.Addr(), s.Local.IP.Addr()
	if s.Type != syscall.SOCK_DGRAM || !ip.Is4() || ip.IsUnspecified() || s.host.net.exists(ip) {
		return false
	}
	return s.isBroadcast(ip) || !local.IsLoopback() || s.host.isNamed(local)
}

// IsOutside reports whether a real socket might have reached something at an address that the simulation does not have: another
// machine, or a server of this one. Nodes have other loopback addresses, which they may not have bound yet.
func (s *Socket) IsOutside(to netip.AddrPort) bool {
	n := s.host.net
	if ip := to.Addr(); !isLocalhost(ip) && !ip.IsUnspecified() {
		return !n.exists(ip) && !s.isBroadcast(ip)
	}
	to = netip.AddrPortFrom(loopback4, to.Port())
	return n.owners[s.endpointOf(to)] == nil && n.routes[to].host == nil && n.leasedPorts[to] == nil
}
