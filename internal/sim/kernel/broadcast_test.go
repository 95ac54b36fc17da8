//go:build linux && (amd64 || arm64)

package kernel

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// This file tests UDP to addresses that no single host has. Nothing here is compared with Linux, because that would use the real network.

const everybody = "255.255.255.255"

func (n node) private() string { return n.process.Host.Net.Private().String() }

// broadcaster returns a socket that may broadcast.
func (n node) broadcaster() result {
	fd := n.socket(unix.AF_INET, unix.SOCK_DGRAM)
	n.setOption(fd, unix.SOL_SOCKET, unix.SO_BROADCAST, 1)
	return fd
}

// replies broadcasts, and returns the names of the hosts that answer.
func (l *lab) replies(t *testing.T, n node, ip string) string {
	fd := n.broadcaster()
	defer n.must(unix.SYS_CLOSE, fd)
	expect(t, "sendto", n.call(unix.SYS_SENDTO, fd, []byte("?"), 0, sockaddr(ip, fixedPort)), 1)
	l.answer()
	heard := make(map[string]bool)
	for n.poll(fd, unix.POLLIN, 0) != 0 {
		name := n.read(fd)
		expect(t, "a second reply of "+name, heard[name], false)
		heard[name] = true
	}
	var names []string
	for _, s := range l.servers {
		if name := s.process.Host.Net.Name; heard[name] {
			names = append(names, name)
		}
	}
	return strings.Join(names, ", ")
}

func TestBroadcastReachesTheCluster(t *testing.T) {
	for _, ip := range []string{everybody, "10.213.255.255"} {
		l := newLab(unix.SOCK_DGRAM)
		stranger := start(l.NewCluster("d")[0])
		for _, n := range []node{l.a, l.b, l.c, stranger, l.test} {
			l.listen(n, "0.0.0.0", fixedPort)
		}
		expect(t, "from a node", l.replies(t, l.a, ip), "a, b, c, the test")
		expect(t, "from the test", l.replies(t, l.test, ip), "a, b, c, d, the test")
		expect(t, "denials", l.denied, "")
	}
}

func TestWhichSocketsGetABroadcast(t *testing.T) {
	for bound, want := range map[string]string{
		"0.0.0.0": "b", "::": "b", everybody: "b", ":: only": "", "127.0.0.1": "", "b": "", "10.213.255.255": "",
	} {
		l := newLab(unix.SOCK_DGRAM)
		l.listen(l.b, bound, fixedPort)
		expect(t, bound, l.replies(t, l.a, everybody), want)
	}
}

func TestBroadcastMeetsFaults(t *testing.T) {
	l := newLab(unix.SOCK_DGRAM)
	for _, n := range []node{l.a, l.b, l.c} {
		l.listen(n, "0.0.0.0", fixedPort)
	}
	l.cut(l.a, l.b)
	expect(t, "across a cut", l.replies(t, l.a, everybody), "a, c")
	expect(t, "with a cut for the reply", l.replies(t, l.b, everybody), "b, c")
	l.a.process.Host.Net.To(l.c.process.Host.Net).Loss = 1
	expect(t, "with loss", l.replies(t, l.a, everybody), "a")
	l.cut(l.test, l.a)
	l.cut(l.b, l.test)
	expect(t, "from the test", l.replies(t, l.test, everybody), "c")
}

func TestSocketsThatShareAPortAllGetABroadcast(t *testing.T) {
	l := newLab(unix.SOCK_DGRAM)
	var shared [2]result
	for i := range shared {
		shared[i] = l.b.socket(unix.AF_INET, unix.SOCK_DGRAM)
		l.b.setOption(shared[i], unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
		l.b.must(unix.SYS_BIND, shared[i], sockaddr("0.0.0.0", fixedPort))
	}
	fd := l.a.broadcaster()
	l.a.must(unix.SYS_CONNECT, fd, sockaddr(everybody, fixedPort))
	l.a.write(fd, "?")
	l.Queue.Sleep(time.Second)
	for _, r := range shared {
		expect(t, "the source", parseSockaddr(l.b.sender(r)).Addr().String(), l.a.private())
		expect(t, "a second copy", l.b.read(r), "EAGAIN")
	}
}

func TestBroadcastNeedsItsOption(t *testing.T) {
	l := newLab(unix.SOCK_DGRAM)
	fd, to := l.a.socket(unix.AF_INET, unix.SOCK_DGRAM), sockaddr(everybody, fixedPort)
	expect(t, "sendto", l.a.call(unix.SYS_SENDTO, fd, []byte("?"), 0, to), failure(unix.EACCES))
	expect(t, "connect", l.a.call(unix.SYS_CONNECT, fd, to), failure(unix.EACCES))
	expect(t, "TCP", l.a.call(unix.SYS_CONNECT, l.a.socket(unix.AF_INET, unix.SOCK_STREAM), to), failure(unix.ENETUNREACH))
}

func TestConnectingToTheOutsideTellsTheOwnAddress(t *testing.T) {
	const outside = "192.0.2.1"
	for name, send := range map[string]func(node, result) result{
		"write": func(n node, fd result) result { return n.write(fd, "?") },
		"send":  func(n node, fd result) result { return n.call(unix.SYS_SENDTO, fd, []byte("?"), 0, []byte{}) },
	} {
		for _, family := range []int{unix.AF_INET, unix.AF_INET6} {
			l := newLab(unix.SOCK_DGRAM)
			fd := l.a.socket(family, unix.SOCK_DGRAM)
			expect(t, "connect", l.a.call(unix.SYS_CONNECT, fd, sockaddr(outside, 53)), 0)
			expect(t, "the own address", l.a.address(unix.SYS_GETSOCKNAME, fd).Addr().Unmap().String(), l.a.private())
			expect(t, "the peer", l.a.address(unix.SYS_GETPEERNAME, fd).Addr().Unmap(), netip.MustParseAddr(outside))
			expect(t, "denials before "+name, l.denied, "")
			expect(t, name, send(l.a, fd), failure(unix.ENETUNREACH))
			expect(t, "denials after "+name, l.denied, "the address 192.0.2.1:53")
		}
	}
}

func TestWhatHasNoRouteToTheOutside(t *testing.T) {
	for _, test := range []struct {
		kind      int
		bound, to string
	}{
		{unix.SOCK_STREAM, "0.0.0.0", "192.0.2.1"},
		{unix.SOCK_DGRAM, "127.0.0.1", "192.0.2.1"},
		{unix.SOCK_DGRAM, "::", "2001:db8::1"},
	} {
		l := newLab(test.kind)
		fd, to := l.a.socketFor(test.kind, test.bound), sockaddr(test.to, 53)
		l.a.must(unix.SYS_BIND, fd, sockaddr(test.bound, 0))
		expect(t, "connect from "+test.bound, l.a.call(unix.SYS_CONNECT, fd, to), failure(unix.ENETUNREACH))
		expect(t, "denials", l.denied, "the address "+parseSockaddr(to).String())
	}
	l := newLab(unix.SOCK_DGRAM)
	expect(t, "sendto", l.a.call(unix.SYS_SENDTO, l.a.broadcaster(), []byte("?"), 0, sockaddr("192.0.2.1", 53)), failure(unix.ENETUNREACH))
	expect(t, "denials", l.denied, "the address 192.0.2.1:53")
}

// Libraries set these options before they join a group, and only the first denial may be shown.
func TestOnlyTheJoinOfAMulticastGroupIsDenied(t *testing.T) {
	l := newLab(unix.SOCK_DGRAM)
	fd := l.a.socket(unix.AF_INET6, unix.SOCK_DGRAM)
	l.a.must(unix.SYS_SETSOCKOPT, fd, unix.IPPROTO_IP, unix.IP_MULTICAST_IF, make([]byte, unix.SizeofIPMreqn))
	for level, names := range map[int][]int{
		unix.IPPROTO_IP:   {unix.IP_MULTICAST_LOOP, unix.IP_MULTICAST_TTL},
		unix.IPPROTO_IPV6: {unix.IPV6_MULTICAST_LOOP, unix.IPV6_MULTICAST_HOPS, unix.IPV6_MULTICAST_IF},
	} {
		for _, name := range names {
			l.a.setOption(fd, level, name, 1)
		}
	}
	expect(t, "the join", l.a.call(unix.SYS_SETSOCKOPT, fd, unix.IPPROTO_IP, unix.IP_ADD_MEMBERSHIP, make([]byte, unix.SizeofIPMreq)), failure(unix.ENODEV))
	expect(t, "denials", l.denied, "joining a multicast group")
}
