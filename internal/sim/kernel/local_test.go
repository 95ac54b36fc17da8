//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// This file tests traffic within a host, where that needs time or a wait.

func eachChannel(t *testing.T, f func(t *testing.T, k *Kernel, c *channel)) {
	for _, kind := range channelKinds {
		t.Run(kind.name, func(t *testing.T) {
			k := newKernel(1)
			f(t, k, newChannel(start(k.NewHost("a", false)).system, kind))
		})
	}
}

func TestNoLatencyWithinAHost(t *testing.T) {
	eachChannel(t, func(t *testing.T, k *Kernel, c *channel) {
		began := k.Queue.Now()
		c.write(c.fds[0], "x")
		c.awaitInput(c.fds[1])
		expect(t, "the time of a byte", k.Queue.Now()-began, 0)
	})
}

func TestLoopsCannotStarveATimer(t *testing.T) {
	eachChannel(t, func(t *testing.T, k *Kernel, c *channel) {
		hasFired := false
		k.Queue.At(k.Queue.Now()+2*time.Millisecond, func() { hasFired = true })
		for i := 0; i < 2000 && !hasFired; i++ {
			c.must(unix.SYS_WRITE, c.fds[0], payload[:1])
			c.must(trapPollWait, c.fds[1], 'r')
			c.must(unix.SYS_READ, c.fds[1], payload[:1])
		}
		expect(t, "the timer has fired", hasFired, true)
	})
}

func TestWritersWaitForRoom(t *testing.T) {
	for name, wait := range map[string]func(c *channel){
		"blocking":    func(c *channel) { c.must(unix.SYS_FCNTL, c.fds[0], unix.F_SETFL, 0) },
		"Go's poller": func(c *channel) { c.must(trapPollWait, c.fds[0], 'w') },
	} {
		t.Run(name, func(t *testing.T) {
			eachChannel(t, func(t *testing.T, k *Kernel, c *channel) {
				if c.isUDP() {
					return
				}
				c.fill(payload[:1000])
				k.Queue.At(time.Minute, func() {
					for c.call(unix.SYS_READ, c.fds[1], payload) > 0 {
					}
				})
				wait(c)
				expect(t, "write", c.call(unix.SYS_WRITE, c.fds[0], payload[:1000]), 1000)
				expect(t, "time", k.Queue.Now().Round(time.Second), time.Minute)
			})
		})
	}
}

// Such a socket has POLLOUT all the time, so Go's poller must not go by that.
func TestUnconnectedSenderWaitsForItsReceiver(t *testing.T) {
	p := newPair()
	receiver, addr := p.b.bound(unix.AF_UNIX, unix.SOCK_DGRAM, "b")
	var sender result
	for range p.Net.MaxQueue() + 2 {
		sender = p.a.socket(unix.AF_UNIX, unix.SOCK_DGRAM)
		p.a.call(unix.SYS_SENDTO, sender, []byte("x"), 0, addr)
	}
	p.Queue.At(time.Minute, func() { p.b.read(receiver) })
	p.a.must(trapPollWait, sender, 'w')
	p.expectTime(t, time.Minute)
	expect(t, "send", p.a.call(unix.SYS_SENDTO, sender, []byte("x"), 0, addr), 1)
}

func TestBrokenPipesSendSIGPIPE(t *testing.T) {
	n := newPair().a
	for _, open := range []func(system, channelKind) (result, result){piped, paired} {
		a, b := open(n.system, channelKind{family: unix.AF_UNIX, kind: unix.SOCK_STREAM})
		n.must(unix.SYS_CLOSE, b)
		n.call(unix.SYS_SENDTO, a, []byte("x"), unix.MSG_NOSIGNAL)
		n.write(a, "x")
	}
	expect(t, "signals", fmt.Sprint(n.body.signals), "[broken pipe broken pipe]")
}

func TestOpenOfAFIFOWaitsForTheOtherSide(t *testing.T) {
	for _, modes := range [][2]int{{unix.O_RDONLY, unix.O_WRONLY}, {unix.O_WRONLY, unix.O_RDONLY}} {
		p := newPair()
		p.a.must(unix.SYS_MKNODAT, unix.AT_FDCWD, "fifo", unix.S_IFIFO|0o600)
		p.Queue.At(time.Minute, func() { p.b.must(unix.SYS_CLOSE, p.b.open("fifo", modes[1])) })
		p.a.open("fifo", modes[0])
		p.expectTime(t, time.Minute)
	}
}

func TestFIFOsAgainstLinux(t *testing.T) {
	likeLinux(t, func(s system, dir string, log func(...any)) {
		name := dir + "/fifo"
		for range 2 {
			log("create", s.call(unix.SYS_MKNODAT, unix.AT_FDCWD, name, unix.S_IFIFO|0o666))
		}
		log("no reader", s.call(unix.SYS_OPENAT, unix.AT_FDCWD, name, unix.O_WRONLY|unix.O_NONBLOCK))
		reader := s.open(name, unix.O_RDONLY|unix.O_NONBLOCK)
		log("no writer yet", s.readiness(reader), s.read(reader))
		for range 2 {
			writer := s.open(name, unix.O_WRONLY|unix.O_CREAT|unix.O_TRUNC)
			log("a writer", s.readiness(reader), s.write(writer, "x"), s.call(unix.SYS_CLOSE, writer), s.readiness(reader))
		}
		s.must(unix.SYS_CLOSE, reader)
		both := s.open(name, unix.O_RDWR|unix.O_NONBLOCK)
		log("after the last close", s.read(both), s.write(both, "x"), s.read(both), s.call(unix.SYS_CLOSE, both))
	})
}

func TestListenersAgainstLinux(t *testing.T) {
	for _, family := range []int{unix.AF_INET, unix.AF_UNIX} {
		for how := range 3 {
			t.Chdir(t.TempDir())
			likeLinux(t, func(s system, _ string, log func(...any)) {
				listener, addr := s.bound(family, unix.SOCK_STREAM, "listener")
				defer s.must(unix.SYS_CLOSE, listener)
				s.must(unix.SYS_LISTEN, listener, 1)
				log(family, how, s.call(unix.SYS_IOCTL, listener, unix.SIOCINQ, new(int32)))
				log("shutdown", s.call(unix.SYS_SHUTDOWN, listener, how), s.readiness(listener), s.call(unix.SYS_ACCEPT, listener))
				if how != unix.SHUT_WR {
					s.must(unix.SYS_FCNTL, listener, unix.F_SETFL, 0)
					log("a blocking accept", s.call(unix.SYS_ACCEPT, listener))
				}
				if family == unix.AF_UNIX { // another process may have taken a port by now
					for _, kind := range []int{unix.SOCK_STREAM, unix.SOCK_SEQPACKET, unix.SOCK_DGRAM} {
						fd := s.socket(family, kind)
						log("connect", s.call(unix.SYS_CONNECT, fd, addr), s.call(unix.SYS_CLOSE, fd))
					}
				}
			})
		}
	}
}

func TestSameConnectionTwiceAgainstLinux(t *testing.T) {
	likeLinux(t, func(s system, _ string, log func(...any)) {
		listener, addr := s.bound(unix.AF_INET, unix.SOCK_STREAM, "")
		defer s.must(unix.SYS_CLOSE, listener)
		s.must(unix.SYS_LISTEN, listener, 2)
		local := sockaddr("127.0.0.1", 0)
		for range 2 {
			fd := s.socket(unix.AF_INET, unix.SOCK_STREAM)
			defer s.must(unix.SYS_CLOSE, fd)
			s.setOption(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
			s.must(unix.SYS_BIND, fd, local)
			s.must(unix.SYS_GETSOCKNAME, fd, &local[0], new(uint32(len(local))))
			log(s.call(unix.SYS_CONNECT, fd, addr))
		}
	})
}
