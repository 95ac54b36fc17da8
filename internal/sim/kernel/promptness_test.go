//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/kernel/netstack"
)

// This file tests how soon data arrives.

// Nothing waits between the calls. Linux may leave the delivery to another thread if it is short of CPU time, so it gets a few tries.
func TestLoopbackAgainstLinux(t *testing.T) {
	run := func(s system) (log string) {
		listener, addr := s.bound(unix.AF_INET, unix.SOCK_STREAM, "")
		receiver, to := s.bound(unix.AF_INET, unix.SOCK_DGRAM, "")
		client, sender := s.socket(unix.AF_INET, unix.SOCK_STREAM), s.socket(unix.AF_INET, unix.SOCK_DGRAM)
		s.must(unix.SYS_LISTEN, listener, 1)
		s.call(unix.SYS_CONNECT, client, addr)
		server := s.call(unix.SYS_ACCEPT4, listener, 0, 0, unix.SOCK_NONBLOCK)
		log += fmt.Sprintln("two writes:", s.write(client, "a"), s.write(client, "b"), s.read(server))
		log += fmt.Sprintln("a close:", s.call(unix.SYS_CLOSE, server), s.read(client) == "")
		log += fmt.Sprintln("a reset:", s.write(client, "c"), s.call(unix.SYS_SENDTO, client, []byte("d"), unix.MSG_NOSIGNAL))
		log += fmt.Sprintln("a datagram:", s.call(unix.SYS_SENDTO, sender, []byte("e"), 0, to), s.read(receiver))
		for _, fd := range []result{listener, receiver, client, sender} {
			s.must(unix.SYS_CLOSE, fd)
		}
		return log
	}
	simulated, actual := run(start(newKernel(1).NewHost("a", false)).system), ""
	for tries := 0; tries < 20 && actual != simulated; tries++ {
		actual = run(linux)
	}
	sameLines(t, simulated, actual)
}

func TestWakingUpTakesTime(t *testing.T) {
	k := newKernel(1)
	n := start(k.NewHost("a", false))
	receiver, to := n.bound(unix.AF_INET, unix.SOCK_DGRAM, "")
	k.Queue.At(time.Second, func() { n.must(unix.SYS_SENDTO, receiver, []byte("x"), 0, to) })
	expect(t, "the datagram", n.receive(receiver), "x")
	if late := k.Queue.Now() - time.Second; late <= 0 || late > 50*time.Microsecond {
		t.Errorf("the reader has woken up after %v", late)
	}
}

func TestSmallBuffersGrowDuringATransfer(t *testing.T) {
	const size = 32 << 20
	for isSet, want := range map[bool]bool{false: true, true: false} {
		p := newPair()
		p.Queue.Vary(vary.Odds{vary.SmallBuffer: 1})
		client := p.dial(p.a)
		server := p.b.must(unix.SYS_ACCEPT4, p.listener, 0, 0, unix.SOCK_NONBLOCK)
		if isSet {
			p.a.setOption(client, unix.SOL_SOCKET, unix.SO_SNDBUF, 8<<10)
		}
		p.set(netstack.Condition{Delay: 100 * time.Millisecond})
		block, received := make([]byte, 64<<10), 0
		for received < size && p.Queue.Now() < 5*time.Second {
			for p.a.call(unix.SYS_WRITE, client, block) > 0 {
			}
			p.Queue.Sleep(10 * time.Millisecond)
			received += int(max(p.b.call(unix.SYS_READ, server, make([]byte, 2<<20)), 0))
		}
		expect(t, fmt.Sprint("32 MiB in 5 s, with SO_SNDBUF: ", isSet), received >= size, want)
	}
}
