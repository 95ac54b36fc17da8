//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/search/vary"
)

// This file compares each kind of socket and pipe with Linux: each operation, in each state.

// A channelKind is a way to get two nonblocking descriptors, a and b, of which a can write to b.
type channelKind struct {
	name         string
	family, kind int // 0 for a pipe
	open         func(s system, c channelKind) (a, b result)
}

var channelKinds = []channelKind{
	{"tcp", unix.AF_INET, unix.SOCK_STREAM, dialed},
	{"udp", unix.AF_INET, unix.SOCK_DGRAM, addressed},
	{"unix", unix.AF_UNIX, unix.SOCK_STREAM, dialed},
	{"unixgram", unix.AF_UNIX, unix.SOCK_DGRAM, addressed},
	{"unixpacket", unix.AF_UNIX, unix.SOCK_SEQPACKET, dialed},
	{"unix pair", unix.AF_UNIX, unix.SOCK_STREAM, paired},
	{"unixgram pair", unix.AF_UNIX, unix.SOCK_DGRAM, paired},
	{"unixpacket pair", unix.AF_UNIX, unix.SOCK_SEQPACKET, paired},
	{"pipe", 0, 0, piped},
	{"fifo", 0, 0, namedPipe},
}

func (c channelKind) isTCP() bool { return c.family == unix.AF_INET && c.kind == unix.SOCK_STREAM }
func (c channelKind) isUDP() bool { return c.family == unix.AF_INET && c.kind == unix.SOCK_DGRAM }

func (s system) remove(names ...string) {
	for _, name := range names {
		s.call(unix.SYS_UNLINKAT, unix.AT_FDCWD, name, 0)
	}
}

func dialed(s system, c channelKind) (a, b result) {
	listener, addr := s.bound(c.family, c.kind, "b")
	defer s.remove("b")
	defer s.must(unix.SYS_CLOSE, listener)
	a = s.socket(c.family, c.kind)
	if c.isTCP() { // fixed sizes keep Linux from enlarging a full buffer
		s.setOption(a, unix.SOL_SOCKET, unix.SO_SNDBUF, 128<<10)
		s.setOption(listener, unix.SOL_SOCKET, unix.SO_RCVBUF, 128<<10)
	}
	s.must(unix.SYS_LISTEN, listener, 1)
	s.call(unix.SYS_CONNECT, a, addr)
	s.awaitInput(listener)
	s.poll(a, unix.POLLOUT, time.Minute)
	return a, s.must(unix.SYS_ACCEPT4, listener, 0, 0, unix.SOCK_NONBLOCK)
}

// addressed connects only a, as the client of a server.
func addressed(s system, c channelKind) (a, b result) {
	defer s.remove("a", "b")
	a, _ = s.bound(c.family, c.kind, "a")
	b, addr := s.bound(c.family, c.kind, "b")
	s.setOption(b, unix.SOL_SOCKET, unix.SO_RCVBUF, 32<<10)
	s.must(unix.SYS_CONNECT, a, addr)
	return a, b
}

func paired(s system, c channelKind) (a, b result) {
	fds := new([2]int32)
	s.must(unix.SYS_SOCKETPAIR, c.family, c.kind|unix.SOCK_NONBLOCK, 0, fds)
	return result(fds[0]), result(fds[1])
}

func piped(s system, _ channelKind) (a, b result) {
	fds := new([2]int32)
	s.must(unix.SYS_PIPE2, fds, unix.O_NONBLOCK)
	return result(fds[1]), result(fds[0])
}

func namedPipe(s system, _ channelKind) (a, b result) {
	s.must(unix.SYS_MKNODAT, unix.AT_FDCWD, "b", unix.S_IFIFO|0o600, 0)
	defer s.remove("b")
	b = s.open("b", unix.O_RDONLY|unix.O_NONBLOCK)
	return s.open("b", unix.O_WRONLY|unix.O_NONBLOCK), b
}

// A script has steps such as "a write 5": an end, a verb of channel.do, and perhaps a number.
var (
	channelStates = []string{
		"",
		"a write 5, a write 3",
		"a write 0, a write 0",
		"a fill 1000",
		"a fill 100000",
		"a write 5, a shutdown 1",
		"a write 5, b shutdown 0",
		"a write 5, b shutdown 2",
		"a shutdown 1, b shutdown 1",
		"a write 5, a close",
		"b close",
		"a write 5, b close",
		"b write 5, a write 5, b close",
		"a fill 1000, b close",
		"a fill 1000, a close",
		"a fill 1000, a shutdown 1",
	}
	channelOperations = []string{
		"a write 0, a writev 0, b read 0, b recv 0, b recv 9",
		"a write 1, a write 1, a error, a write 1, a read 9",
		"a error, b error, a read 9, a read 9, a peer, b peer",
		"a write 4096, a write 4097, a write 70000, b drain",
		"b peek 2, b recvmsg 2, b truncate 2, b waitall 9, b read 9",
		"b read 1, b read 4095, b read 1, a refill 4096",
		"b drain, b read 9, a write 1, b drain",
		"b write 2, a recvmsg 9, a sendto 1",
		"a unsent, b drain, a unsent",
		"a shutdown 0, a read 9, b write 1, a shutdown 1, a write 1",
		"a close, b drain, b write 1, b write 1",
		"b close, a write 1, a write 1, a read 9",
		"a misuse, b misuse, a options, b options",
		"a resize 4096, a resize 200000, a write 70000, b drain",
	}
)

// A channel runs a script on one system.
type channel struct {
	system
	channelKind
	fds, epolls [2]result // of a and b; each end is watched with EPOLLET
	// Once a buffer has overflowed, amounts depend on the memory that a release of Linux needs for each write. Those of pipes do not.
	isVague       bool
	placeholder   result // see refuse
	written, read int    // bytes, from a to b
}

const allEvents = unix.EPOLLIN | unix.EPOLLOUT | unix.EPOLLRDHUP | unix.EPOLLRDNORM | unix.EPOLLWRNORM

func newChannel(s system, kind channelKind) *channel {
	c := &channel{system: s, channelKind: kind, placeholder: -1}
	c.fds[0], c.fds[1] = kind.open(s, kind)
	for i, fd := range c.fds {
		c.epolls[i] = s.must(unix.SYS_EPOLL_CREATE1, 0)
		s.watch(c.epolls[i], fd, allEvents|unix.EPOLLET)
		s.nextEvent(c.epolls[i], 0)
	}
	return c
}

func (c *channel) close() {
	for _, fd := range append(c.fds[:], c.epolls[0], c.epolls[1], c.placeholder) {
		c.call(unix.SYS_CLOSE, fd)
	}
}

// amount hides a number that the systems need not agree on.
func (c *channel) amount(r result) result {
	if c.isVague {
		return min(r, 1)
	}
	return r
}

var payload = make([]byte, 256<<10)

func (c *channel) do(end int, verb string, n int) []any {
	fd, b := c.fds[end], payload[:n]
	count := func(total *int, by int, r result) result {
		if end == by {
			*total += max(int(r), 0)
		}
		return r
	}
	var value int32
	switch verb {
	case "write":
		return []any{count(&c.written, 0, c.call(unix.SYS_WRITE, fd, b))}
	case "refill":
		if c.isVague && c.family == unix.AF_INET { // Linux frees memory in larger units
			return nil
		}
		return c.do(end, "write", n)
	case "writev":
		return []any{c.call(unix.SYS_WRITEV, fd, vectors(b))}
	case "sendto":
		return []any{c.call(unix.SYS_SENDTO, fd, b, 0, sockaddr("127.0.0.1", 0))}
	case "fill":
		return c.fill(b)
	case "read":
		return []any{count(&c.read, 1, c.call(unix.SYS_READ, fd, b))}
	case "recv", "peek", "truncate", "waitall":
		flags := map[string]int{"peek": unix.MSG_PEEK, "waitall": unix.MSG_WAITALL}
		if c.kind != unix.SOCK_STREAM {
			flags["truncate"] = unix.MSG_TRUNC
		}
		return []any{c.call(unix.SYS_RECVFROM, fd, b, flags[verb])}
	case "recvmsg":
		m := msghdr(b, make([]byte, unix.SizeofSockaddrAny), nil)
		return []any{c.call(unix.SYS_RECVMSG, fd, m, 0), m.Flags, m.Namelen}
	case "drain":
		return c.drain(fd)
	case "unsent":
		isCertain := !c.isTCP() || (c.isVague && c.fds[1] >= 0 && c.read == 0) // TCP delays its ACKs
		return []any{c.call(unix.SYS_IOCTL, fd, unix.SIOCOUTQ, &value), isCertain && value > 0}
	case "error":
		return []any{c.call(unix.SYS_GETSOCKOPT, fd, unix.SOL_SOCKET, unix.SO_ERROR, &value, new(uint32(4))), value}
	case "peer":
		size := new(uint32(unix.SizeofSockaddrAny))
		return []any{c.call(unix.SYS_GETPEERNAME, fd, &payload[0], size), *size}
	case "shutdown":
		return []any{c.call(unix.SYS_SHUTDOWN, fd, n)}
	case "close":
		c.fds[end] = -1
		if c.isUDP() && end == 1 && fd >= 0 {
			return c.refuse(fd)
		}
		return []any{c.call(unix.SYS_CLOSE, fd)}
	case "resize":
		return []any{c.call(unix.SYS_FCNTL, fd, unix.F_SETPIPE_SZ, n), c.call(unix.SYS_FCNTL, fd, unix.F_GETPIPE_SZ)}
	case "misuse":
		return c.misuse(fd)
	case "options":
		return c.options(fd)
	}
	panic("unknown verb " + verb)
}

// refuse stands in for a close of b. The socket keeps its port, so that a cannot reach another process there, but takes only its
// own datagrams.
func (c *channel) refuse(fd result) []any {
	c.placeholder = fd
	c.must(unix.SYS_EPOLL_CTL, c.epolls[1], unix.EPOLL_CTL_DEL, fd, 0)
	addr := make([]byte, unix.SizeofSockaddrInet4)
	c.must(unix.SYS_GETSOCKNAME, fd, &addr[0], new(uint32(len(addr))))
	return []any{c.call(unix.SYS_CONNECT, fd, addr)}
}

// fill writes from a until that fails. UDP never has to wait, so it only overflows the buffer of b.
func (c *channel) fill(b []byte) []any {
	c.isVague = c.family != 0
	var r result
	isFinal := !c.isTCP() // whether a write that fails would fail later too
	for c.written < 16<<20 && (c.written < 200_000 || !c.isUDP()) {
		if r = c.call(unix.SYS_WRITE, c.fds[0], b); r > 0 {
			c.written, isFinal = c.written+int(r), !c.isTCP()
			continue
		}
		if isFinal {
			break
		}
		c.awaitAcks()
		isFinal = true
	}
	return []any{r, c.amount(result(c.written))}
}

// awaitAcks has b acknowledge what it has received. That may make room for a write, even if it is too little for POLLOUT.
func (c *channel) awaitAcks() {
	for range 30_000 {
		c.setOption(c.fds[1], unix.IPPROTO_TCP, unix.TCP_QUICKACK, 1)
		var unacknowledged, unsent int32
		c.must(unix.SYS_IOCTL, c.fds[0], unix.SIOCOUTQ, &unacknowledged)
		if c.call(unix.SYS_IOCTL, c.fds[0], unix.SIOCOUTQNSD, &unsent) < 0 || unsent == unacknowledged {
			break
		}
		time.Sleep(time.Millisecond)
	}
}

// drain reads all that has been written, and tells whether any of it is lost.
func (c *channel) drain(fd result) []any {
	for range 10_000 {
		r := c.call(unix.SYS_READ, fd, payload)
		c.read += max(int(r), 0)
		if r == failure(unix.EAGAIN) && c.isTCP() && c.read < c.written {
			c.poll(fd, unix.POLLIN, 10*time.Millisecond)
		} else if r < 0 || (r == 0 && c.poll(fd, unix.POLLIN|unix.POLLRDHUP, 0) != unix.POLLIN) { // or it is an empty message
			return []any{r, c.read == c.written, c.amount(result(c.read))}
		}
	}
	return []any{"no end"}
}

// misuse makes calls that are meant for other kinds of descriptors, or for any.
func (c *channel) misuse(fd result) []any {
	st := new(unix.Stat_t)
	return []any{
		c.call(unix.SYS_LSEEK, fd, 0, 0), c.call(unix.SYS_PREAD64, fd, payload[:1], 0), c.call(unix.SYS_FSYNC, fd),
		c.call(unix.SYS_FTRUNCATE, fd, 0), c.call(unix.SYS_ACCEPT4, fd, 0, 0, 0), c.call(unix.SYS_FCHDIR, fd),
		c.call(unix.SYS_IOCTL, fd, unix.TCGETS, new(unix.Termios)),
		c.call(unix.SYS_FSTAT, fd, st), st.Mode, st.Size, st.Ino != 0, c.call(unix.SYS_FCHMOD, fd, 0o600),
		c.call(unix.SYS_IOCTL, fd, fioclex), c.call(unix.SYS_FCNTL, fd, unix.F_GETFD),
		c.call(unix.SYS_IOCTL, fd, fionbio, new(int32)), c.call(unix.SYS_FCNTL, fd, unix.F_GETFL) & (unix.O_ACCMODE | unix.O_NONBLOCK),
	}
}

// options sets some options, to valid values and to others, and reads them back.
func (c *channel) options(fd result) (results []any) {
	for _, o := range [][3]int{
		{unix.SOL_SOCKET, unix.SO_TYPE, 1}, {unix.SOL_SOCKET, unix.SO_DOMAIN, 1}, {unix.SOL_SOCKET, unix.SO_PROTOCOL, 1},
		{unix.SOL_SOCKET, unix.SO_ACCEPTCONN, 1}, {unix.SOL_SOCKET, unix.SO_REUSEADDR, 7}, {unix.SOL_SOCKET, unix.SO_KEEPALIVE, 7},
		{unix.SOL_SOCKET, unix.SO_BROADCAST, 1}, {unix.IPPROTO_TCP, unix.TCP_NODELAY, 7}, {unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, 15},
		{unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, 0}, {unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, -1}, {unix.IPPROTO_IP, unix.IP_TTL, 9},
		{unix.IPPROTO_IP, unix.IP_TTL, 256}, {unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, 1},
	} {
		var value int32
		set := c.call(unix.SYS_SETSOCKOPT, fd, o[0], o[1], new(int32(o[2])), 4)
		results = append(results, o, set, c.call(unix.SYS_GETSOCKOPT, fd, o[0], o[1], &value, new(uint32(4))), value, "\n")
	}
	return results
}

// state returns what an end shows to poll(2) and FIONREAD.
func (c *channel) state(end int) (r readiness) {
	r.events = c.poll(c.fds[end], allEvents, 0)
	c.call(unix.SYS_IOCTL, c.fds[end], unix.SIOCINQ, &r.unread)
	r.unread = int32(c.amount(result(r.unread)))
	return r
}

// awaitState waits for Linux to reach a state, and returns the last one that it has seen.
func (c *channel) awaitState(end int, want readiness) readiness {
	got := c.state(end)
	for deadline := time.Now().Add(waitTimeout); got != want && time.Now().Before(deadline); got = c.state(end) {
		time.Sleep(time.Millisecond)
	}
	return got
}

func (c *channel) awaitEdge(end int) result {
	for {
		if r := c.nextEvent(c.epolls[end], int(waitTimeout.Milliseconds())); r != failure(unix.EINTR) {
			return r
		}
	}
}

// compareChannels runs a script on both systems, and stops at the first difference.
func compareChannels(t *testing.T, n node, kind channelKind, script string) {
	simulated, actual := newChannel(n.system, kind), newChannel(linux, kind)
	defer simulated.close()
	defer actual.close()
	var log string
	before := [2]readiness{simulated.state(0), simulated.state(1)}
	differ := func(what string, got, want any) bool {
		if got != want {
			t.Errorf("after\n%s%s\nsimulated: %+v\non Linux:  %+v", log, what, got, want)
		}
		return got != want
	}
	for step := range strings.SplitSeq(strings.TrimPrefix(script, ", "), ", ") {
		words := strings.Fields(step + " 0")
		end, verb, number := int(words[0][0]-'a'), words[1], must(strconv.Atoi(words[2]))
		got := fmt.Sprint(simulated.do(end, verb, number))
		if differ(step, got, fmt.Sprint(actual.do(end, verb, number))) {
			return
		}
		log += step + ": " + got + "\n"
		if kind.family == unix.AF_INET { // nothing else has latency
			n.process.kernel.Queue.Sleep(time.Second)
		}
		for end, name := range []string{"a", "b"} {
			state := simulated.state(end)
			if differ("the state of "+name, state, actual.awaitState(end, state)) {
				return
			}
			// Linux has edges without a change too, which the model may leave out.
			edge := simulated.nextEvent(simulated.epolls[end], 0)
			hasMore := state.events&unix.POLLIN != 0 && state.unread > before[end].unread && verb == "write"
			isPromised := hasMore || state.events&^before[end].events != 0
			isHeldUp := kind.isTCP() && simulated.isVague && name == "b" // the model has both buffers there
			isCompared := isPromised || (edge != 0 && !isHeldUp)
			if isCompared && differ("the edge of "+name, edge, actual.awaitEdge(end)) {
				return
			}
			actual.nextEvent(actual.epolls[end], 0)
			before[end] = state
		}
	}
}

func TestChannelsAgainstLinux(t *testing.T) {
	if os.Getpagesize() != pipePage {
		t.Skip("the capacity of a pipe depends on the size of a page")
	}
	t.Chdir(t.TempDir())
	for _, kind := range channelKinds {
		t.Run(kind.name, func(t *testing.T) {
			n := start(newKernel(1).NewHost("a", false))
			if kind.name == "unixgram" {
				switch queue, _ := os.ReadFile("/proc/sys/net/unix/max_dgram_qlen"); string(queue) {
				case "10\n":
					n.process.kernel.Queue.Vary(vary.Odds{vary.SmallBuffer: 1})
				case "512\n":
				default:
					t.Skipf("the model has no max_dgram_qlen of %q", queue)
				}
			}
			for _, state := range channelStates {
				for _, operation := range channelOperations {
					if compareChannels(t, n, kind, state+", "+operation); t.Failed() {
						return
					}
				}
			}
		})
	}
}
