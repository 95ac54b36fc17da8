//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sim/kernel/netstack"
)

// This file tests how dials and connections fail. Package e2e/simulation compares the shorter cases with Linux.

// silences are the ways in which a gets no answer from b.
var silences = map[string]func(*pair){
	"severed":          func(p *pair) { p.sever(p.a, p.b) },
	"way back severed": func(p *pair) { p.sever(p.b, p.a) },
	"no power":         (*pair).powerOff,
}

// powerOff turns b off.
func (p *pair) powerOff() {
	p.b.process.Signal(unix.SIGKILL)
	p.b.process.Host.Net.PowerOff()
}

func (n node) userTimeout(fd result, d time.Duration) {
	n.setOption(fd, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int32(d.Milliseconds()))
}

// drain reads a stream of "x", and returns its length and what has ended it.
func (n node) drain(fd result) string {
	total := 0
	for range 100 {
		got := n.receive(fd)
		if !strings.HasPrefix(got, "x") {
			return fmt.Sprint(total, " ", got)
		}
		total += len(got)
	}
	return "no end"
}

func TestConnectionsTimeOut(t *testing.T) {
	for _, c := range []struct {
		name, data string
		user, want time.Duration
	}{
		{"idle", "", 0, 30 * time.Second},
		{"idle, short user timeout", "", time.Second, 20 * time.Second},
		{"idle, long user timeout", "", 42 * time.Second, 45 * time.Second},
		{"data", "x", 0, 924600 * time.Millisecond},
		{"data, short user timeout", "x", 3 * time.Second, 3 * time.Second},
		{"data, long user timeout", "x", 30 * time.Minute, 30 * time.Minute},
	} {
		for name, silence := range silences {
			t.Run(c.name+"/"+name, func(t *testing.T) {
				p := newPair()
				p.a.keepAlive(p.client)
				silence(p)
				p.a.write(p.client, c.data)
				p.Queue.Sleep(time.Second)
				p.a.write(p.client, c.data) // the oldest data counts
				p.a.userTimeout(p.client, c.user)
				expect(t, "read", p.a.receive(p.client), "ETIMEDOUT")
				p.expectTime(t, c.want)
			})
		}
	}
}

func TestDialsTimeOut(t *testing.T) {
	for _, c := range []struct {
		name   string
		option int
		value  int32
		want   time.Duration
	}{
		{"default", unix.TCP_USER_TIMEOUT, 0, 127 * time.Second},
		{"two retries", unix.TCP_SYNCNT, 2, 7 * time.Second},
		{"short user timeout", unix.TCP_USER_TIMEOUT, 2000, 2 * time.Second},
		{"long user timeout", unix.TCP_USER_TIMEOUT, 200_000, 127 * time.Second},
	} {
		for name, silence := range silences {
			t.Run(c.name+"/"+name, func(t *testing.T) {
				p := newPair()
				silence(p)
				fd := p.dial(p.a)
				p.a.setOption(fd, unix.IPPROTO_TCP, c.option, c.value)
				expect(t, "dial", p.a.receive(fd), "ETIMEDOUT")
				p.expectTime(t, c.want)
			})
		}
	}
}

func TestUserTimeoutSparesCutAndHealedLinks(t *testing.T) {
	p := newPair()
	p.a.userTimeout(p.client, 2*time.Second)
	p.set(netstack.Condition{Cut: true})
	p.a.write(p.client, "x")
	expect(t, "across a cut", p.a.receive(p.client), "timeout")
	p.sever(p.a, p.b)
	p.Queue.Sleep(time.Second)
	p.set(netstack.Condition{})
	expect(t, "after the heal", p.a.receive(p.client), "timeout")
	expect(t, "delivered", p.b.receive(p.server), "x")
}

func TestZeroWindow(t *testing.T) {
	p := newPair()
	p.a.write(p.client, strings.Repeat("x", 1<<20))
	expect(t, "without a user timeout", p.a.receive(p.client), "timeout")

	p = newPair()
	p.a.userTimeout(p.client, 3*time.Second)
	p.a.write(p.client, strings.Repeat("x", 1<<20))
	p.Queue.Sleep(2 * time.Second)
	p.b.read(p.server)
	expect(t, "with one", p.a.receive(p.client), "ETIMEDOUT")
	p.expectTime(t, 5*time.Second)
	expect(t, "the peer", p.b.drain(p.server), "131072 ECONNRESET")
}

func TestAbortiveCloseDropsData(t *testing.T) {
	unread := func(p *pair) { p.a.write(p.client, "?") }
	linger := func(p *pair) {
		p.b.must(unix.SYS_SETSOCKOPT, p.server, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1}, unix.SizeofLinger)
	}
	for _, c := range []struct {
		name    string
		prepare func(*pair)
		size    int
		want    string
	}{
		{"orderly", func(*pair) {}, 1 << 20, "1048576 "},
		{"unread input", unread, 1 << 20, "131072 ECONNRESET"},
		{"short reply", unread, 100, "100 ECONNRESET"},
		{"linger 0", linger, 1 << 20, "131072 ECONNRESET"},
	} {
		for _, pause := range []time.Duration{0, time.Second} {
			p := newPair()
			c.prepare(p)
			p.Queue.Sleep(time.Second)
			p.b.write(p.server, strings.Repeat("x", c.size))
			p.Queue.Sleep(pause)
			p.b.must(unix.SYS_CLOSE, p.server)
			expect(t, fmt.Sprint(c.name, ", closed after ", pause), p.a.drain(p.client), c.want)
		}
	}
}

func TestHostAnswersOnceItHasPower(t *testing.T) {
	p := newPair()
	idle := p.dial(p.a)
	p.a.keepAlive(idle)
	_, addr := p.b.bound(unix.AF_INET, unix.SOCK_DGRAM, "")
	udp := p.a.socket(unix.AF_INET, unix.SOCK_DGRAM)
	p.a.must(unix.SYS_CONNECT, udp, addr)
	p.powerOff()
	p.a.write(p.client, "x")
	p.a.write(udp, "x")
	dialer := p.dial(p.a)
	test := start(p.NewHost("the test", true))
	expect(t, "a readiness probe", test.read(p.dial(test)), "ECONNREFUSED")
	p.Queue.Sleep(16 * time.Second)
	for _, fd := range []result{p.client, idle, udp, dialer} {
		expect(t, fmt.Sprint("descriptor ", fd, " without power"), p.a.read(fd), "EAGAIN")
	}
	start(p.b.process.Host)
	expect(t, "the writer", p.a.receive(p.client), "ECONNRESET")
	expect(t, "the sender of a keep-alive", p.a.receive(idle), "ECONNRESET")
	expect(t, "the dialer", p.a.receive(dialer), "ECONNREFUSED")
	p.expectTime(t, 16*time.Second)
}

func TestAddressesOutside(t *testing.T) {
	parse := netip.MustParseAddrPort
	k := newKernel(1)
	h := k.Net.NewHost("a", false)
	h.Declare(parse("127.0.0.1:1"), parse("127.0.0.1:2"))
	gone := h.NewSocket(unix.AF_INET, unix.SOCK_STREAM)
	gone.Bind(netstack.Addr{IP: parse("0.0.0.0:3")})
	gone.Close()
	for to, want := range map[string]bool{
		"127.0.0.1:1": false, "127.0.0.1:2": false, "127.0.0.1:3": false, "127.0.0.2:4": false,
		"127.0.0.1:4": true, "0.0.0.0:4": true, "192.0.2.1:3": true, "[::1]:4": true, "[2001:db8::1]:3": true,
	} {
		expect(t, to, h.NewSocket(unix.AF_INET, unix.SOCK_STREAM).IsOutside(parse(to)), want)
	}
}

func TestIgnoredOptions(t *testing.T) {
	s := newKernel(1).Net.NewHost("a", false).NewSocket(unix.AF_INET, unix.SOCK_STREAM)
	for o, want := range map[netstack.Option]bool{
		{Level: unix.SOL_SOCKET, Name: unix.SO_BROADCAST}:      false,
		{Level: unix.IPPROTO_TCP, Name: unix.TCP_NODELAY}:      false,
		{Level: unix.IPPROTO_TCP, Name: unix.TCP_USER_TIMEOUT}: false,
		{Level: unix.SOL_SOCKET, Name: unix.SO_RCVLOWAT}:       true,
		{Level: unix.IPPROTO_TCP, Name: unix.TCP_CORK}:         true,
		{Level: unix.IPPROTO_IP, Name: unix.IP_RECVERR}:        true,
	} {
		expect(t, fmt.Sprintf("%+v", o), s.Ignores(o), want)
	}
}
