//go:build linux && (amd64 || arm64)

package netstack

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"
)

// This file has hosts, and the addresses that belong to them.

// A Host is a node, or the test.
type Host struct {
	Name     string // unique: "node-1", or "node-1#2" if an earlier cluster has a node-1 too
	Hostname string
	Cluster  int // its hosts prefer each other where an address could mean several

	net       *Net
	test      *Host // in which it is embedded, or nil
	isClient  bool
	hasRoutes bool
	isOff     bool
	v4, v6    netip.Addr                // what Hostname resolves to
	private   netip.Addr                // of its second interface; like those, it stands for all addresses of the host
	public    netip.Addr                // at which others reach its declared ports, unless that is localhost
	retired   map[endpoint]bool         // see Retire
	declared  map[uint16]netip.AddrPort // the addresses that it listens on, by the port that others dial
	port      uint16                    // the last ephemeral one
	released  releasedPort
	links     map[*Host]*Link
	own       *Link // to other hosts, for traffic that no fault affects
	loopback  *Link // to itself; as on Linux, it has delivered when the call returns
}

// NewHost adds a host. A client has the host name localhost, and only some of its traffic meets faults, so that its probes do not.
//
// Hosts with the same name have the same addresses, as in separate private networks. So all can share /etc/hosts, and no cached
// answer gets stale.
func (n *Net) NewHost(name string, isClient bool) *Host {
	h := &Host{Name: name, Hostname: name, net: n, isClient: isClient, declared: make(map[uint16]netip.AddrPort), links: make(map[*Host]*Link)}
	if isClient {
		h.Hostname = "localhost"
	}
	key := strings.ToLower(name)
	if n.names[key] == 0 {
		n.names[key] = len(n.names) + 1
	}
	h.v4, h.v6, _ = n.Lookup(name)
	namesakes := append(n.named[h.v4], h)
	n.named[h.v4] = namesakes
	n.named[h.v6] = namesakes
	h.private = privateAddress(n.names[key])
	n.named[h.private] = namesakes
	if len(namesakes) > 1 {
		h.Name = fmt.Sprintf("%s#%d", name, len(namesakes))
	}
	h.own = n.newLink(h.Name)
	h.loopback = n.newLink(h.Name + " to itself")
	h.port = uint16(firstPort + h.own.random.IntN(ports))
	return h
}

// Lookup returns the addresses of a host name. That of IPv4 ends in 0, because package network never leases such an address.
func (n *Net) Lookup(name string) (v4, v6 netip.Addr, ok bool) {
	number, ok := n.names[strings.ToLower(name)]
	high, low := byte(number>>8), byte(number)
	return netip.AddrFrom4([4]byte{127, high, low, 0}), netip.AddrFrom16([16]byte{0xfd, 0xd1, 0x57, 14: high, 15: low}), ok
}

// privateAddress returns that of the hosts whose name has a number. Tests take addresses such as 10.0.0.1 to be unreachable, so it is
// in a network that few of them name.
func privateAddress(number int) netip.Addr {
	return netip.AddrFrom4([4]byte{10, 213, byte(number), 2 + byte(number>>8)})
}

// IsClient reports whether the host is the test's: see NewHost.
func (h *Host) IsClient() bool { return h.isClient }

// Private returns the address of the host's interface eth0.
func (h *Host) Private() netip.Addr { return h.private }

// Addresses returns the addresses that stand for the host, whatever their port.
func (h *Host) Addresses() []netip.Addr { return []netip.Addr{h.v4, h.v6, h.private} }

// isNamed reports whether the host's name resolves to an address, or that is its private one.
func (h *Host) isNamed(ip netip.Addr) bool { return ip == h.v4 || ip == h.v6 || ip == h.private }

type route struct {
	behind netip.AddrPort
	host   *Host
}

// Declare gives the host a port of its cluster: the address that others dial, and the one that it listens on. If they differ, the
// first is routed to the second, as by the proxy in front of a real node.
func (h *Host) Declare(front, behind netip.AddrPort) {
	n := h.net
	h.declared[front.Port()] = behind
	if front != behind {
		h.hasRoutes = true
		n.routes[front] = route{behind, h}
		n.fronts[behind] = front
	}
	if isLocalhost(front.Addr()) {
		n.leasedPorts[behind] = h
		return
	}
	h.public = front.Addr()
	n.leased[front.Addr()] = h
	n.leased[behind.Addr()] = h
}

// leaseHolder returns the host that Declare has given an address to, or nil.
func (n *Net) leaseHolder(a netip.AddrPort) *Host {
	return cmp.Or(n.leased[a.Addr()], n.leasedPorts[a])
}

var (
	any4      = netip.IPv4Unspecified()
	any6      = netip.IPv6Unspecified()
	loopback4 = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	loopback6 = netip.IPv6Loopback()
)

func isLocalhost(ip netip.Addr) bool { return ip == loopback4 || ip == loopback6 }

// ofVersion returns the one of two addresses that has the IP version of a third.
func ofVersion(like, v4, v6 netip.Addr) netip.Addr {
	if like.Is4() {
		return v4
	}
	return v6
}

// exists reports whether the simulation has an address.
func (n *Net) exists(ip netip.Addr) bool { return ip.IsLoopback() || n.named[ip] != nil }
