//go:build linux && (amd64 || arm64)

package kernel

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func (s system) socket(family, kind int) result {
	fd := s.must(unix.SYS_SOCKET, family, kind|unix.SOCK_NONBLOCK, 0)
	if family != unix.AF_UNIX && kind == unix.SOCK_STREAM {
		s.setOption(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)
	}
	return fd
}

func (s system) setOption(fd result, level, name int, value int32) {
	s.must(unix.SYS_SETSOCKOPT, fd, level, name, &value, 4)
}

// bound returns a socket and its struct sockaddr: a free port of localhost, or a path.
func (s system) bound(family, kind int, path string) (result, []byte) {
	fd, addr := s.socket(family, kind), []byte{unix.AF_INET, 4: 127, 7: 1, 15: 0}
	switch family {
	case unix.AF_INET6:
		addr = []byte{unix.AF_INET6, 23: 1, 27: 0}
	case unix.AF_UNIX:
		addr = append([]byte{unix.AF_UNIX, 0}, path+"\x00"...)
	}
	s.must(unix.SYS_BIND, fd, addr)
	s.must(unix.SYS_GETSOCKNAME, fd, &addr[0], new(uint32(len(addr))))
	return fd, addr
}

// poll returns those of some events that occur within a timeout.
func (s system) poll(fd result, events int16, timeout time.Duration) int16 {
	fds := []unix.PollFd{{Fd: int32(fd), Events: events}}
	s.call(unix.SYS_PPOLL, fds, new(unix.NsecToTimespec(int64(timeout))))
	return fds[0].Revents
}

// A readiness is what a descriptor shows without being changed.
type readiness struct {
	events int16
	unread int32
}

func (s system) readiness(fd result) (r readiness) {
	if r.events = s.poll(fd, unix.POLLIN|unix.POLLOUT|unix.POLLRDHUP, 0); r.events&unix.POLLIN != 0 {
		s.call(unix.SYS_IOCTL, fd, unix.SIOCINQ, &r.unread)
	}
	return r
}

// A socketProgram makes random calls on a few sockets. It sends only to addresses that it still holds.
type socketProgram struct {
	system
	random  *rand.Rand
	fds     [3]result // negative if closed. For streams: the dialer, the accepted socket and the listener.
	addrs   [3][]byte
	verbs   []string
	minSize int // of a write
}

func newSocketProgram(s system, family, kind int, seed uint64) *socketProgram {
	p := &socketProgram{system: s, random: rand.New(rand.NewPCG(seed, 0)), fds: [3]result{-1, -1, -1}}
	switch kind {
	case unix.SOCK_STREAM, unix.SOCK_SEQPACKET:
		p.verbs = strings.Fields("write write write sendmsg read read recvmsg peek shutdown shutdown linger close error peer")
		if kind == unix.SOCK_SEQPACKET { // releases of Linux differ on whether an empty message is unread data
			p.minSize = 1
		}
		p.fds[0] = s.socket(family, kind)
		p.fds[2], p.addrs[2] = s.bound(family, kind, "listener")
		if p.random.IntN(8) > 0 {
			s.must(unix.SYS_LISTEN, p.fds[2], 8)
		}
	case unix.SOCK_DGRAM:
		p.verbs = strings.Fields("write sendto sendto read recvmsg recvmsg peek error peer connect")
		for i := range p.fds {
			p.fds[i], p.addrs[i] = s.bound(family, kind, fmt.Sprint(i))
		}
	default:
		p.verbs = strings.Fields("write write write write read read read read close peer")
		fds := new([2]int32)
		s.must(unix.SYS_PIPE2, fds, unix.O_NONBLOCK)
		p.fds[0], p.fds[1] = result(fds[0]), result(fds[1])
	}
	return p
}

// step makes a call, and describes it with its results. The first call connects.
func (p *socketProgram) step(isFirst bool) string {
	r := p.random
	verb, slot, to := oneOf(r, p.verbs...), r.IntN(2), r.IntN(3)
	switch {
	case isFirst:
		verb, slot, to = "connect", 0, 2
	case p.addrs[0] != nil:
		slot = r.IntN(3)
	case slot == 1 && p.fds[1] < 0:
		verb, slot = oneOf(r, "accept", "accept", "accept", "accept", "accept", "close"), 2
	}
	return fmt.Sprintln(verb, slot, p.do(verb, slot, to))
}

func (p *socketProgram) do(verb string, slot, to int) []any {
	r, fd := p.random, p.fds[slot]
	b, from := randomBytes(r, p.minSize+r.IntN(8)), make([]byte, unix.SizeofSockaddrAny)
	message := &unix.Msghdr{Iov: &vectors(b)[0], Iovlen: 2}
	slotOf := func(addr []byte) int {
		return slices.IndexFunc(p.addrs[:], func(a []byte) bool { return a != nil && bytes.Equal(a, addr) })
	}
	switch verb {
	case "connect":
		return []any{to, p.call(unix.SYS_CONNECT, fd, p.addrs[to])}
	case "accept":
		p.fds[1] = p.call(unix.SYS_ACCEPT4, fd, 0, 0, unix.SOCK_NONBLOCK)
		return []any{min(p.fds[1], 0)}
	case "write":
		return []any{b, p.call(unix.SYS_WRITE, fd, b)}
	case "sendto":
		return []any{to, b, p.call(unix.SYS_SENDTO, fd, b, 0, p.addrs[to])}
	case "sendmsg":
		return []any{b, p.call(unix.SYS_SENDMSG, fd, message, unix.MSG_NOSIGNAL)}
	case "read":
		return []any{b, p.call(unix.SYS_READ, fd, b)}
	case "peek":
		return []any{from[:8], p.call(unix.SYS_RECVFROM, fd, from[:8], unix.MSG_PEEK)}
	case "recvmsg":
		b = append(b, 0)
		if message.Iov = &vectors(b)[0]; p.addrs[0] != nil {
			message.Name, message.Namelen = &from[0], uint32(len(from))
		}
		n := p.call(unix.SYS_RECVMSG, fd, message, 0)
		return []any{b, n, message.Flags, slotOf(from[:message.Namelen])}
	case "shutdown":
		how := oneOf(r, unix.SHUT_WR, unix.SHUT_WR, unix.SHUT_RD, unix.SHUT_RDWR)
		return []any{how, p.call(unix.SYS_SHUTDOWN, fd, how)}
	case "linger":
		return []any{p.call(unix.SYS_SETSOCKOPT, fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1}, unix.SizeofLinger)}
	case "close":
		p.fds[slot] = -1
		return []any{p.call(unix.SYS_CLOSE, fd)}
	case "error":
		return []any{from[:4], p.call(unix.SYS_GETSOCKOPT, fd, unix.SOL_SOCKET, unix.SO_ERROR, &from[0], new(uint32(4)))}
	case "peer":
		size := uint32(len(from))
		got := p.call(unix.SYS_GETPEERNAME, fd, &from[0], &size)
		return []any{got, slotOf(from[:size])}
	}
	panic("unknown verb " + verb)
}

// waitTimeout is how long Linux may take to do what the model has predicted.
const waitTimeout = 30 * time.Second

// await waits for Linux to reach a state, and returns the last one that it has seen.
func await(fd result, want readiness) readiness {
	s, deadline := system(linux), time.Now().Add(waitTimeout)
	got := s.readiness(fd)
	for ; got != want && time.Now().Before(deadline); got = s.readiness(fd) {
		s.poll(fd, want.events&^got.events, 10*time.Millisecond) // more bytes are not an event
	}
	return got
}

func TestSocketsAgainstLinux(t *testing.T) {
	for _, c := range []struct {
		name         string
		family, kind int
		seeds        uint64
	}{
		{"tcp", unix.AF_INET, unix.SOCK_STREAM, 150},
		{"udp", unix.AF_INET, unix.SOCK_DGRAM, 30},
		{"tcp6", unix.AF_INET6, unix.SOCK_STREAM, 20},
		{"udp6", unix.AF_INET6, unix.SOCK_DGRAM, 10},
		{"unix", unix.AF_UNIX, unix.SOCK_STREAM, 80},
		{"unixgram", unix.AF_UNIX, unix.SOCK_DGRAM, 20},
		{"unixpacket", unix.AF_UNIX, unix.SOCK_SEQPACKET, 20},
		{"pipe", 0, 0, 20},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.family == unix.AF_INET6 {
				needIPv6(t)
			}
			eachSeed(t, c.seeds, func(t *testing.T, seed uint64) {
				if c.family == unix.AF_UNIX {
					t.Chdir(t.TempDir()) // an absolute path may be too long
				}
				k := newKernel(seed)
				simulated, actual := newSocketProgram(start(k.NewHost("a", false)).system, c.family, c.kind, seed), newSocketProgram(linux, c.family, c.kind, seed)
				defer func() {
					for _, fd := range actual.fds {
						actual.call(unix.SYS_CLOSE, fd)
					}
				}()
				var log string
				for i := range 25 {
					line := simulated.step(i == 0)
					sameLines(t, log+line, log+actual.step(i == 0))
					log += line
					k.Queue.Sleep(time.Second)
					for slot, fd := range simulated.fds {
						predicted := simulated.readiness(fd)
						if got := await(actual.fds[slot], predicted); got != predicted {
							t.Fatalf("after\n%ssimulated: socket %d has %#x\non Linux:  %#x", log, slot, predicted, got)
						}
					}
				}
			})
		})
	}
}

// Old releases of go-systemd, and so of etcd, bind such a socket in an init function.
func TestUnixSocketsChooseTheirNames(t *testing.T) {
	for where, s := range map[string]system{"on Linux": linux, "simulated": newPair().a.system} {
		names := make(map[string]bool)
		for range 2 {
			fd := s.must(unix.SYS_SOCKET, unix.AF_UNIX, unix.SOCK_DGRAM)
			defer s.must(unix.SYS_CLOSE, fd)
			s.must(unix.SYS_BIND, fd, []byte{unix.AF_UNIX, 0})
			name, size := new([32]byte), new(uint32(32))
			s.must(unix.SYS_GETSOCKNAME, fd, name, size)
			expect(t, "the size of an address "+where, *size, 8)
			names[string(name[:])] = true
		}
		expect(t, "different names "+where, len(names), 2)
	}
}
