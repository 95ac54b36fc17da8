package links

import (
	"net"
	"net/netip"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/network"
)

// TestPast covers a container that bypasses the links to send datagrams to another container. It uses a dual-stack IPv6 socket,
// as Java does.
func TestPast(t *testing.T) {
	there, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer there.Close()
	addr := there.LocalAddr().(*net.UDPAddr).AddrPort()
	s, err := unix.Socket(unix.AF_INET6, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Skip("this machine has no IPv6: ", err)
	}
	defer unix.Close(s)
	if err := unix.Connect(s, &unix.SockaddrInet6{Port: int(addr.Port()), Addr: netip.AddrFrom4(addr.Addr().Unmap().As4()).As16()}); err != nil {
		t.Fatal(err)
	}
	n := &Network{
		pids:   func() []int { return []int{os.Getpid(), 0} },
		hosts:  map[netip.Addr]int{netip.MustParseAddr("172.30.0.2"): 0, netip.MustParseAddr("172.30.0.3"): 1},
		behind: map[netip.AddrPort]int{netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port()): 1},
	}
	if err := n.past(scopeOf(map[network.Pair]network.Condition{{From: 0, To: 1}: cut})); err == nil {
		t.Error("nobody has noticed")
	}
	n.behind, n.hosts[addr.Addr().Unmap()] = nil, 1
	if err := n.past(scopeOf(both)); err == nil {
		t.Error("a connection to an undeclared port went unnoticed")
	}
}
