//go:build linux && (amd64 || arm64)

package kernel

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/cluster/network/conformance"
	"github.com/distkit/dist/internal/sim/kernel/netstack"
)

// A pair is two hosts with a TCP connection, which a has dialed.
type pair struct {
	*Kernel
	a, b           node
	client, server result
	listener       result
	addr           []byte // of b's listener
}

func newPair() *pair {
	k := newKernel(1)
	p := &pair{Kernel: k, a: start(k.NewHost("a", false)), b: start(k.NewHost("b", false))}
	p.listener, p.addr = p.b.bound(unix.AF_INET, unix.SOCK_STREAM, "")
	p.b.must(unix.SYS_LISTEN, p.listener)
	p.client = p.dial(p.a)
	p.server = p.b.must(unix.SYS_ACCEPT4, p.listener, 0, 0, unix.SOCK_NONBLOCK)
	return p
}

func (p *pair) dial(n node) result {
	fd := n.socket(unix.AF_INET, unix.SOCK_STREAM)
	n.call(unix.SYS_CONNECT, fd, p.addr)
	p.Queue.Sleep(10 * time.Millisecond)
	return fd
}

// set sets the condition of the link from a to b, which is then not severed.
func (p *pair) set(c netstack.Condition) {
	l := p.a.process.Host.Net.To(p.b.process.Host.Net)
	l.Condition, l.Severed = c, false
	p.Net.Update()
}

// sever severs the link from one node to another.
func (p *pair) sever(from, to node) {
	l := from.process.Host.Net.To(to.process.Host.Net)
	l.Condition, l.Severed = netstack.Condition{Cut: true}, true
	p.Net.Update()
}

// receive reads as package net does, with a timeout of an hour.
func (n node) receive(fd result) string {
	n.must(trapPollSetDeadline, fd, 'r', time.Hour)
	if n.must(trapPollWait, fd, 'r') == pollTimeout {
		return "timeout"
	}
	return n.read(fd)
}

// keepAlive sets options in the order of package net: a probe after 15 s, and the end after another 3 × 5 s.
func (n node) keepAlive(fd result) {
	n.setOption(fd, unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1)
	n.setOption(fd, unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, 15)
	n.setOption(fd, unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, 5)
	n.setOption(fd, unix.IPPROTO_TCP, unix.TCP_KEEPCNT, 3)
}

// expectTime checks the virtual time, apart from latencies.
func (p *pair) expectTime(t *testing.T, want time.Duration) {
	t.Helper()
	expect(t, "time", p.Queue.Now().Round(100*time.Millisecond), want)
}

func TestBuffersAreBounded(t *testing.T) {
	p, data := newPair(), strings.Repeat("x", 3<<20)
	expect(t, "first write", p.a.write(p.client, data), 2<<20)
	p.Queue.Sleep(time.Second)
	expect(t, "second write", p.a.write(p.client, data), failure(unix.EAGAIN))
	p.Queue.At(3*time.Second, func() { p.b.read(p.server) })
	p.Queue.At(5*time.Second, func() { p.b.must(unix.SYS_READ, p.server, make([]byte, 1<<20)) })
	p.a.must(trapPollWait, p.client, 'w')
	p.expectTime(t, 5*time.Second)
	expect(t, "write after the reads", p.a.write(p.client, data), 64<<10+1<<20)
}

func TestCutHoldsAndDelivers(t *testing.T) {
	p := newPair()
	p.a.keepAlive(p.client)
	p.a.write(p.client, "in flight, ")
	p.set(netstack.Condition{Cut: true})
	p.a.write(p.client, "held")
	p.b.write(p.server, "back")
	dialer := p.dial(p.a)
	expect(t, "across the cut", p.b.receive(p.server), "timeout")
	expect(t, "the other way", p.a.receive(p.client), "back")
	expect(t, "events of a dial", p.a.readiness(dialer).events, 0)
	p.set(netstack.Condition{})
	p.Queue.Sleep(time.Second)
	expect(t, "after the cut", p.b.read(p.server), "in flight, held")
	expect(t, "events of the dial", p.a.readiness(dialer).events, unix.POLLOUT)
}

func TestDelay(t *testing.T) {
	p := newPair()
	p.set(netstack.Condition{Delay: 3 * time.Second})
	p.a.write(p.client, "late")
	expect(t, "read", p.b.receive(p.server), "late")
	p.expectTime(t, 3*time.Second)
	p.a.write(p.client, "healed")
	p.set(netstack.Condition{})
	expect(t, "read", p.b.receive(p.server), "healed")
	p.expectTime(t, 3*time.Second)
}

func TestBandwidth(t *testing.T) {
	p := newPair()
	p.set(netstack.Condition{Bandwidth: 1000})
	p.a.write(p.client, strings.Repeat("x", 5000))
	p.Queue.Sleep(2 * time.Second)
	if n := len(p.b.read(p.server)); n < 1900 || n > 2000 {
		t.Errorf("%d bytes arrived in 2 s, at 1000 a second", n)
	}
}

func TestLoss(t *testing.T) {
	for _, c := range []struct {
		netstack.Condition
		least, most int
	}{{netstack.Condition{}, 400, 400}, {netstack.Condition{Loss: 0.25}, 260, 340}, {netstack.Condition{Cut: true}, 0, 0}} {
		p := newPair()
		receiver, addr := p.b.bound(unix.AF_INET, unix.SOCK_DGRAM, "")
		sender, arrived := p.a.socket(unix.AF_INET, unix.SOCK_DGRAM), 0
		p.set(c.Condition)
		for range 400 {
			p.a.must(unix.SYS_SENDTO, sender, []byte("x"), 0, addr)
		}
		p.set(netstack.Condition{})
		for p.b.receive(receiver) == "x" {
			arrived++
		}
		if arrived < c.least || arrived > c.most {
			t.Errorf("%+v: %d datagrams arrived", c, arrived)
		}
	}
}

func TestEachFieldOfAConditionHasAnEffect(t *testing.T) {
	conformance.CheckFields(t, func(_ *testing.T, c network.Condition) (any, error) {
		p := newPair()
		receiver, addr := p.b.bound(unix.AF_INET, unix.SOCK_DGRAM, "")
		sender := p.a.socket(unix.AF_INET, unix.SOCK_DGRAM)
		p.set(netstack.Condition(c))
		for i := range byte(20) {
			p.a.must(unix.SYS_SENDTO, sender, []byte{i}, 0, addr)
		}
		var arrivals []string
		for got := p.b.receive(receiver); len(got) == 1; got = p.b.receive(receiver) {
			arrivals = append(arrivals, fmt.Sprint(got[0], " at ", p.Queue.Now()))
		}
		return arrivals, nil
	}, "Seed") // the trial's seed replaces it
}

func TestKeepAlivesAcrossASeveredLink(t *testing.T) {
	for _, severedFirst := range []bool{false, true} {
		p := newPair()
		p.set(netstack.Condition{Cut: true})
		if severedFirst {
			p.sever(p.a, p.b)
		}
		p.a.keepAlive(p.client)
		p.sever(p.a, p.b)
		expect(t, "with keep-alives", p.a.receive(p.client), "ETIMEDOUT")
		p.expectTime(t, 30*time.Second)
		p.set(netstack.Condition{})
		expect(t, "without them", p.b.receive(p.server), "timeout")
		p.b.write(p.server, "x")
		expect(t, "after a write", p.b.receive(p.server), "ECONNRESET")
	}
}

func TestPowerOffIsSilent(t *testing.T) {
	crash := func() *pair {
		p := newPair()
		p.b.write(p.server, "last words")
		p.b.process.Signal(unix.SIGKILL)
		return p
	}
	p := crash()
	expect(t, "after a kill", p.a.receive(p.client), "last words")
	expect(t, "after a kill", p.a.receive(p.client), "")

	p = crash()
	p.b.process.Host.Net.PowerOff()
	start(p.b.process.Host)
	expect(t, "idle", p.a.receive(p.client), "timeout")
	expect(t, "half-open", p.Net.Conns()[0].IsHalfOpen(), true)
	p.a.write(p.client, "x")
	expect(t, "after a write", p.a.receive(p.client), "ECONNRESET")
	expect(t, "connections", len(p.Net.Conns()), 0)

	p = crash()
	p.a.keepAlive(p.client)
	p.b.process.Host.Net.PowerOff()
	start(p.b.process.Host)
	expect(t, "with keep-alives", p.a.receive(p.client), "ECONNRESET")
	p.expectTime(t, 15*time.Second)
}

func TestEphemeralPortsAvoidRoutes(t *testing.T) {
	p := newPair()
	next := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), binary.BigEndian.Uint16(p.addr[2:])+1)
	p.a.process.Host.Net.Declare(next, netip.MustParseAddrPort("127.0.0.1:1"))
	expect(t, "listen", p.b.call(unix.SYS_LISTEN, p.b.socket(unix.AF_INET, unix.SOCK_STREAM)), 0)
}

func TestLinksDrawIndependently(t *testing.T) {
	arrival := func(noise func(p *pair, c node, fd result)) time.Duration {
		p := newPair()
		c := start(p.NewHost("c", false))
		noise(p, c, p.dial(c))
		p.Queue.Sleep(time.Second)
		p.b.read(p.server)
		p.a.write(p.client, "x")
		p.b.receive(p.server)
		return p.Queue.Now()
	}
	quiet := arrival(func(*pair, node, result) {})
	expect(t, "after traffic of another host", arrival(func(_ *pair, c node, fd result) { c.write(fd, "x") }), quiet)
	expect(t, "after traffic the other way", arrival(func(p *pair, _ node, _ result) { p.b.write(p.server, "x") }), quiet)
	if arrival(func(p *pair, _ node, _ result) { p.a.write(p.client, "x") }) == quiet {
		t.Error("a link's latency does not vary")
	}
}
