//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"
	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sim/kernel/netstack"
)

// This file tests which host an address leads to.

const (
	declaredPort = 1000
	fixedPort    = 6060
)

// A lab has the test and a cluster of a, b and c, which use one protocol. The declared port of the nth node is routed from
// 127.9.0.n to 127.9.1.n.
type lab struct {
	*Kernel
	kind          int
	test, a, b, c node
	servers       []labServer
	denied        string
}

type labServer struct {
	node
	fd result
}

func newLab(kind int) *lab {
	l := &lab{Kernel: newKernel(1), kind: kind}
	l.Denied = func(_, what string) { l.denied += what }
	l.test = start(l.NewHost("the test", true))
	hosts := l.NewCluster("a", "b", "c")
	for i, h := range hosts {
		addr := func(block byte) netip.AddrPort {
			return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 9, block, byte(i + 1)}), declaredPort)
		}
		h.Net.Declare(addr(0), addr(1))
	}
	l.a, l.b, l.c = start(hosts[0]), start(hosts[1]), start(hosts[2])
	return l
}

// ip resolves "b" and "b/6", and returns an address as it is.
func (l *lab) ip(host string) string {
	name, wants6 := strings.CutSuffix(host, "/6")
	switch v4, v6, ok := l.Net.Lookup(name); {
	case !ok:
		return host
	case wants6:
		return v6.String()
	default:
		return v4.String()
	}
}

func (l *lab) listen(n node, host string, port uint16) uint16 {
	fd, port := n.serve(l.kind, l.ip(host), port)
	l.servers = append(l.servers, labServer{n, fd})
	return port
}

// ask returns the name of the host that answers at an address, "refused" or "silence".
func (l *lab) ask(n node, host string, port uint16) string {
	fd := n.socketFor(l.kind, l.ip(host))
	defer n.must(unix.SYS_CLOSE, fd)
	n.call(unix.SYS_CONNECT, fd, sockaddr(l.ip(host), port))
	if l.kind == unix.SOCK_DGRAM {
		n.write(fd, "?")
	}
	l.answer()
	return strings.NewReplacer("ECONNREFUSED", "refused", "EAGAIN", "silence").Replace(n.read(fd))
}

// answer lets each server that has been asked reply with the name of its host.
func (l *lab) answer() {
	l.Queue.Sleep(time.Second)
	for _, s := range l.servers {
		switch name := s.process.Host.Net.Name; {
		case s.poll(s.fd, unix.POLLIN, 0) != unix.POLLIN:
		case l.kind == unix.SOCK_STREAM:
			s.write(s.must(unix.SYS_ACCEPT, s.fd, 0, 0), name)
		default:
			s.must(unix.SYS_SENDTO, s.fd, []byte(name), 0, s.sender(s.fd))
		}
	}
	l.Queue.Sleep(time.Second)
}

func (l *lab) cut(from, to node) {
	from.process.Host.Net.To(to.process.Host.Net).Cut = true
	l.Net.Update()
}

func restart(n node) node {
	n.process.Signal(unix.SIGKILL)
	return start(n.process.Host)
}

func TestEachHostHasItsOwnLocalhost(t *testing.T) {
	eachProtocol(t, func(t *testing.T, kind int) {
		for bound, dialed := range map[string]string{"127.0.0.1": "127.0.0.1", "0.0.0.0": "127.0.0.1", "::": "127.0.0.1", "::1": "::1", "127.0.0.7": "127.0.0.7"} {
			t.Run(bound, func(t *testing.T) {
				l := newLab(kind)
				l.listen(l.a, bound, fixedPort)
				expect(t, "the only one", l.ask(l.b, dialed, fixedPort), "a")
				l.listen(l.b, bound, fixedPort)
				expect(t, "a's own", l.ask(l.a, dialed, fixedPort), "a")
				expect(t, "b's own", l.ask(l.b, dialed, fixedPort), "b")
				expect(t, "denials", l.denied, "")
				expect(t, "one of two", l.ask(l.c, dialed, fixedPort), "refused")
				expect(t, "that is noted", strings.Contains(l.denied, "a choice among the hosts"), true)
				expect(t, "after a restart", l.ask(restart(l.a), dialed, fixedPort), "refused")
				expect(t, "the last one", l.ask(l.test, dialed, fixedPort), "b")
			})
		}
	})
}

// Tests do these things on real nodes, which share a machine.
func TestBehaviorsOfOneMachine(t *testing.T) {
	eachProtocol(t, func(t *testing.T, kind int) {
		l := newLab(kind)
		handOver := func(n node, port uint16) string {
			fd, port := n.serve(kind, "127.0.0.1", port)
			n.must(unix.SYS_CLOSE, fd)
			return l.ask(n, "127.0.0.1", l.listen(l.b, "127.0.0.1", port))
		}
		expect(t, "a free port that a node has found", handOver(l.a, 0), "b")
		expect(t, "a port that the test has tried", handOver(l.test, 80), "b")
		expect(t, "its own name", l.ask(l.a, "a", l.listen(l.test, "::", 0)), "the test")
		expect(t, "a listener at a name", l.ask(l.test, "127.0.0.1", l.listen(l.a, "a", 0)), "a")
		l.listen(l.a, "127.0.0.1", fixedPort)
		l.listen(l.b, "127.0.0.2", fixedPort)
		expect(t, "another loopback address", l.ask(l.a, "127.0.0.2", fixedPort), "b")
		expect(t, "and back", l.ask(l.b, "127.0.0.1", fixedPort), "a")
	})
}

func TestEachWayToAHostMeetsFaults(t *testing.T) {
	eachProtocol(t, func(t *testing.T, kind int) {
		for _, c := range []struct {
			bound, dialed string
			port          uint16
			isProbe       bool
		}{
			{"127.9.1.2", "127.9.0.2", declaredPort, false},
			{"127.9.1.2", "b", declaredPort, false},
			{"::", "127.9.0.2", declaredPort, false},
			{"::", "b/6", declaredPort, false},
			{"b", "127.9.0.2", declaredPort, false},
			{"::", "127.9.0.2", fixedPort, false},
			{"::", "b", fixedPort, false},
			{"127.0.0.1", "b", fixedPort, false},
			{"::1", "b/6", fixedPort, false},
			{"b", "b", 0, false},
			{"::1", "::1", 0, true},
			{"::", "127.0.0.1", fixedPort, true},
		} {
			for _, way := range []string{"node there", "node back", "test there", "test back"} {
				t.Run(fmt.Sprint(c, way), func(t *testing.T) {
					l := newLab(kind)
					port := l.listen(l.b, c.bound, c.port)
					if !c.isProbe {
						l.listen(l.a, "::", port)
					}
					caller, want := l.a, "silence"
					if strings.HasPrefix(way, "test") {
						caller = l.test
						if c.isProbe {
							want = "b"
						}
					}
					expect(t, "before the cut", l.ask(caller, c.dialed, port), "b")
					if strings.HasSuffix(way, "there") {
						l.cut(caller, l.b)
					} else {
						l.cut(l.b, caller)
					}
					expect(t, "during the cut", l.ask(caller, c.dialed, port), want)
					expect(t, "another caller", l.ask(l.c, c.dialed, port), "b")
				})
			}
		}
	})
}

func TestAddressesThatLeadNowhere(t *testing.T) {
	eachProtocol(t, func(t *testing.T, kind int) {
		for _, c := range [][2]string{
			{"::", "a"}, {"::", "c"}, {"::", "127.9.0.3"}, {"127.0.0.1", "127.9.0.2"}, {":: only", "127.0.0.1"}, {"0.0.0.0", "::1"},
		} {
			l := newLab(kind)
			expect(t, fmt.Sprint(c), l.ask(l.a, c[1], l.listen(l.b, c[0], fixedPort)), "refused")
		}
	})
}

func TestLateListenerGetsNothingAcrossACut(t *testing.T) {
	eachProtocol(t, func(t *testing.T, kind int) {
		l := newLab(kind)
		l.cut(l.a, l.b)
		l.Queue.At(time.Microsecond, func() { l.listen(l.b, "127.0.0.1", fixedPort) })
		expect(t, "the answer", l.ask(l.a, "127.0.0.1", fixedPort), "refused")
	})
}

// Gossip protocols send from the port at which all nodes listen, and know each other by the source.
func TestDatagramsShowTheirHost(t *testing.T) {
	for _, port := range []uint16{fixedPort, declaredPort} {
		for to, want := range map[string]string{"b": "a", "b/6": "a/6", "127.9.0.2": "127.9.0.1"} {
			l := newLab(unix.SOCK_DGRAM)
			a, _ := l.a.serve(l.kind, "::", port)
			b, _ := l.b.serve(l.kind, "::", port)
			l.a.must(unix.SYS_SENDTO, a, []byte("?"), 0, sockaddr(l.ip(to), port))
			l.b.awaitInput(b)
			from := l.b.sender(b)
			expect(t, "the source", parseSockaddr(from).Addr().Unmap().String(), l.ip(want))
			l.b.must(unix.SYS_SENDTO, b, []byte("reply"), 0, from)
			expect(t, "a", l.a.receive(a), "reply")
		}
	}
}

func TestClustersWithTheSameNames(t *testing.T) {
	eachProtocol(t, func(t *testing.T, kind int) {
		l := newLab(kind)
		hosts := l.NewCluster("a", "b")
		a, b := start(hosts[0]), start(hosts[1])
		l.listen(l.b, "::", fixedPort)
		expect(t, "only the other cluster listens", l.ask(a, "b", fixedPort), "refused")
		l.listen(b, "::", fixedPort)
		expect(t, "the first cluster", l.ask(l.a, "b", fixedPort), "b")
		expect(t, "the second", l.ask(a, "b", fixedPort), "b#2")
		expect(t, "its localhost", l.ask(a, "127.0.0.1", fixedPort), "b#2")
		expect(t, "the test, by a port of the first", l.ask(l.test, "b", l.listen(l.b, "::", 0)), "b")
		b.process.Host.Net.Declare(netip.MustParseAddrPort("127.0.0.1:1"), netip.MustParseAddrPort("127.0.0.1:2"))
		l.listen(b, "127.0.0.1", 2)
		expect(t, "by a declared port of the second", l.ask(l.test, "b", 1), "b#2")
		expect(t, "by a port of both", l.ask(l.test, "b", fixedPort), "refused")
		expect(t, "that is noted", strings.HasSuffix(l.denied, "listen on b:6060"), true)

		var u unix.Utsname
		b.must(unix.SYS_UNAME, &u)
		expect(t, "uname", unix.ByteSliceToString(u.Nodename[:]), "b")
		expect(t, "lines of /etc/hosts", strings.Count(b.read(b.open(hostsFile, 0)), l.ip("b")+" b\n"), 1)
	})
}

func TestNameServer(t *testing.T) {
	l := newLab(unix.SOCK_DGRAM)
	l.NewCluster("My_Group-1")
	fd := l.a.socket(unix.AF_INET, l.kind)
	l.a.must(unix.SYS_CONNECT, fd, sockaddr(netstack.NameServer.Addr().String(), netstack.NameServer.Port()))
	lookup := func(name string, kind dnsmessage.Type) string {
		m := dnsmessage.Message{Questions: []dnsmessage.Question{{Name: dnsmessage.MustNewName(name), Type: kind, Class: dnsmessage.ClassINET}}}
		query := must(m.Pack())
		for size := range query {
			l.a.write(fd, string(query[:size]))
			expect(t, "a part of a query", l.a.read(fd), "EAGAIN")
		}
		l.a.write(fd, string(query))
		expect(t, "the reply's error", m.Unpack([]byte(l.a.read(fd))), nil)
		for _, answer := range m.Answers {
			switch r := answer.Body.(type) {
			case *dnsmessage.AResource:
				return netip.AddrFrom4(r.A).String()
			case *dnsmessage.AAAAResource:
				return netip.AddrFrom16(r.AAAA).String()
			}
		}
		return m.RCode.String()
	}
	expect(t, "A", lookup("my_group-1.", dnsmessage.TypeA), l.ip("My_Group-1"))
	expect(t, "AAAA", lookup("b.", dnsmessage.TypeAAAA), l.ip("b/6"))
	expect(t, "TXT", lookup("b.", dnsmessage.TypeTXT), "RCodeSuccess")
	expect(t, "an unknown name", lookup("db.test.", dnsmessage.TypeA), "RCodeNameError")
	for _, name := range []string{"_grpc_config.b.", "_grpclb._tcp.localhost.", "db.invalid."} {
		expect(t, name, lookup(name, dnsmessage.TypeTXT), "RCodeNameError")
	}
	expect(t, "denials", l.denied, "the name db.test")
}

func TestEachHostHasAPrivateAddress(t *testing.T) {
	for _, kind := range []int{unix.SOCK_STREAM, unix.SOCK_DGRAM} {
		l := newLab(kind)
		private := func(n node) string { return n.process.Host.Net.Private().String() }
		l.listen(l.a, "0.0.0.0", fixedPort)
		l.listen(l.b, private(l.b), fixedPort)
		expect(t, "a asks itself", l.ask(l.a, private(l.a), fixedPort), "a")
		expect(t, "a asks b", l.ask(l.a, private(l.b), fixedPort), "b")
		expect(t, "the test asks a", l.ask(l.test, private(l.a), fixedPort), "a")
		expect(t, "a asks c", l.ask(l.a, private(l.c), fixedPort), "refused")
		l.cut(l.a, l.b)
		expect(t, "across a cut", l.ask(l.a, private(l.b), fixedPort), "silence")
		expect(t, "the kind of address", l.a.process.Host.Net.Private().IsPrivate(), true)
	}
}
