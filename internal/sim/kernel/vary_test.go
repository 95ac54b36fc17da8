//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/search/vary"
)

// A variation may do what Linux may do, but has to keep what Linux has told the program.
func TestShortReadsKeepPromises(t *testing.T) {
	const size = 4096
	for name, read := range map[string]func(p *pair, ep result) (total int){
		"an edge follows each short read": func(p *pair, ep result) (total int) {
			for p.b.nextEvent(ep, 1000) > 0 {
				total += len(p.b.read(p.server))
			}
			return total
		},
		"a read gets what was peeked": func(p *pair, _ result) int {
			p.b.must(unix.SYS_RECVFROM, p.server, make([]byte, size), unix.MSG_PEEK)
			return len(p.b.read(p.server))
		},
		"a read gets what FIONREAD has counted": func(p *pair, _ result) int {
			p.b.must(unix.SYS_IOCTL, p.server, unix.SIOCINQ, new(int32))
			return len(p.b.read(p.server))
		},
		"nothing is on its way after EPOLLRDHUP": func(p *pair, ep result) int {
			p.a.must(unix.SYS_CLOSE, p.client)
			p.Queue.Sleep(time.Second)
			p.b.nextEvent(ep, 0)
			return len(p.b.read(p.server))
		},
		"nor after POLLRDHUP": func(p *pair, _ result) int {
			p.a.must(unix.SYS_CLOSE, p.client)
			p.b.poll(p.server, unix.POLLRDHUP, time.Second)
			return len(p.b.read(p.server))
		},
		"MSG_WAITALL waits for all": func(p *pair, _ result) int {
			p.b.must(unix.SYS_FCNTL, p.server, unix.F_SETFL, 0)
			p.Queue.At(time.Minute, func() { p.a.write(p.client, "more") })
			return int(p.b.must(unix.SYS_RECVFROM, p.server, make([]byte, size+2), unix.MSG_WAITALL)) - 2
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPair()
			p.Queue.Vary(vary.Odds{vary.ShortRead: 1})
			ep := p.b.must(unix.SYS_EPOLL_CREATE1, 0)
			p.b.watch(ep, p.server, unix.EPOLLIN|unix.EPOLLRDHUP|unix.EPOLLET)
			p.a.write(p.client, strings.Repeat("x", size))
			p.Queue.Sleep(time.Second)
			expect(t, "bytes", read(p, ep), size)
		})
	}
}

func TestOnlyTCPHasShortReads(t *testing.T) {
	for _, kind := range channelKinds {
		k := newKernel(1)
		k.Queue.Vary(vary.Odds{vary.ShortRead: 1, vary.SmallBuffer: 1})
		n := start(k.NewHost("a", false))
		a, b := kind.open(n.system, kind)
		n.write(a, "whole")
		n.awaitInput(b)
		expect(t, kind.name, n.read(b) != "whole", kind.isTCP())
	}
}

func TestMaskedWaitsAreNotInterrupted(t *testing.T) {
	p := newPair()
	p.Queue.Vary(vary.Odds{vary.Interrupt: 1})
	ep, mask, timeout := p.a.must(unix.SYS_EPOLL_CREATE1, 0), new(int64(-1)), &unix.Timespec{Sec: 1}
	expect(t, "epoll_pwait", p.a.call(unix.SYS_EPOLL_PWAIT, ep, make([]unix.EpollEvent, 1), 1000, mask, 8), 0)
	expect(t, "ppoll", p.a.call(unix.SYS_PPOLL, 0, 0, timeout, mask, 8), 0)
	expect(t, "ppoll without a mask", p.a.call(unix.SYS_PPOLL, 0, 0, timeout), failure(unix.EINTR))
}

func TestSmallBuffersLoseABurstOfDatagrams(t *testing.T) {
	const burst = 1000
	for _, odds := range []vary.Odds{nil, {vary.SmallBuffer: 1}} {
		p := newPair()
		p.Queue.Vary(odds)
		receiver, addr := p.b.bound(unix.AF_INET, unix.SOCK_DGRAM, "")
		sender := p.a.socket(unix.AF_INET, unix.SOCK_DGRAM)
		for range burst {
			p.a.must(unix.SYS_SENDTO, sender, []byte("x"), 0, addr)
		}
		p.Queue.Sleep(time.Second)
		arrived := 0
		for p.b.read(receiver) == "x" {
			arrived++
		}
		expect(t, fmt.Sprint("all arrive with ", odds), arrived == burst, odds == nil)
	}
}

func TestSmallWritesStayWholeWithinAHost(t *testing.T) {
	const whole = 100
	for name, test := range map[string]struct {
		size      int
		isLocal   bool
		wantSplit bool
	}{
		"small and local": {whole, true, false},
		"larger":          {whole + 1, true, true},
		"from elsewhere":  {whole, false, true},
	} {
		p := newPair()
		p.Queue.Vary(vary.Odds{vary.ShortRead: 1})
		p.Net.WholeWrites = whole
		sender := p.a
		if test.isLocal {
			sender = p.b
		}
		listener, addr := p.b.bound(unix.AF_INET, unix.SOCK_STREAM, "")
		p.b.must(unix.SYS_LISTEN, listener)
		p.addr = addr
		client := p.dial(sender)
		server := p.b.must(unix.SYS_ACCEPT4, listener, 0, 0, unix.SOCK_NONBLOCK)
		const writes = 20
		for range writes {
			sender.write(client, strings.Repeat("x", test.size))
		}
		p.Queue.Sleep(time.Second)
		total, reads, isSplit := 0, 0, false
		for ; total < writes*test.size && reads < writes*test.size; reads++ {
			total += len(p.b.read(server))
			isSplit = isSplit || total%test.size != 0
		}
		expect(t, name+": a write is split", isSplit, test.wantSplit)
		expect(t, name+": reads are short", reads > 1, true)
	}
}

func TestDialsToTheRealMachineAreDenied(t *testing.T) {
	p := newPair()
	var denied []string
	p.Denied = func(_, what string) { denied = append(denied, what) }
	p.DeniesServers = true
	listener, addr := p.b.bound(unix.AF_INET, unix.SOCK_STREAM, "")
	p.addr = addr
	p.dial(p.a)
	expect(t, "denials before anything has listened", len(denied), 1)
	p.b.must(unix.SYS_LISTEN, listener)
	p.b.must(unix.SYS_CLOSE, listener)
	p.dial(p.a)
	expect(t, "denials after a listener has closed", len(denied), 1)
}

func TestOnlyAnIdlePortIsReused(t *testing.T) {
	for name, test := range map[string]struct {
		hasPeer, isImplicit bool
		want                bool
	}{
		"a listener that nobody has dialed": {want: true},
		"one that may be in TIME_WAIT":      {hasPeer: true},
		"for a dial":                        {isImplicit: true},
	} {
		p := newPair()
		p.Queue.Vary(vary.Odds{vary.ReusedPort: 1})
		listener, _ := p.b.bound(unix.AF_INET, unix.SOCK_STREAM, "")
		p.b.must(unix.SYS_CLOSE, listener) // so the port has been idle once
		listener, p.addr = p.b.bound(unix.AF_INET, unix.SOCK_STREAM, "")
		p.b.must(unix.SYS_LISTEN, listener)
		if test.hasPeer {
			p.dial(p.a)
		}
		p.b.must(unix.SYS_CLOSE, listener)
		addr := make([]byte, len(p.addr))
		if test.isImplicit {
			p.b.must(unix.SYS_GETSOCKNAME, p.dial(p.b), &addr[0], new(uint32(len(addr))))
		} else {
			_, addr = p.b.bound(unix.AF_INET, unix.SOCK_STREAM, "")
		}
		expect(t, name, string(addr[2:4]) == string(p.addr[2:4]), test.want)
	}
}
