//go:build linux && (amd64 || arm64)

package kernel

import (
	"encoding/binary"
	"net/netip"
	"strings"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sim/kernel/netstack"
)

var socketCalls = table{
	unix.SYS_SOCKET:      socket,
	unix.SYS_SOCKETPAIR:  socketpair,
	unix.SYS_BIND:        onSocket(bind),
	unix.SYS_LISTEN:      onSocket(listen),
	unix.SYS_ACCEPT4:     onSocket(accept4),
	unix.SYS_CONNECT:     onSocket(connect),
	unix.SYS_SHUTDOWN:    onSocket(shutdown),
	unix.SYS_GETSOCKNAME: onSocket(getsockname),
	unix.SYS_GETPEERNAME: onSocket(getpeername),
	unix.SYS_GETSOCKOPT:  onSocket(getsockopt),
	unix.SYS_SETSOCKOPT:  onSocket(setsockopt),
	unix.SYS_SENDTO:      onSocket(sendto),
	unix.SYS_RECVFROM:    onSocket(recvfrom),
	unix.SYS_SENDMSG:     onSocket(sendmsg),
	unix.SYS_RECVMSG:     onSocket(recvmsg),
}

// This file has the calls on sockets.

func onSocket(f func(target, Args) (int, syscall.Errno)) call {
	return onDescriptor(func(t target, a Args) (int, syscall.Errno) {
		if t.socket == nil || t.isPipe {
			return 0, unix.ENOTSOCK
		}
		return f(t, a)
	})
}

// socketFlags are the flags in the type of a new socket. They have the values of those of open(2).
const socketFlags = unix.SOCK_NONBLOCK | unix.SOCK_CLOEXEC

func (p *Process) installSocket(s *netstack.Socket, flags Arg) int {
	return p.install(&description{socket: s}, flags.int()&socketFlags|unix.O_RDWR)
}

func socket(p *Process, a Args) (int, syscall.Errno) {
	family := a[0].int()
	kind := a[1].int() &^ socketFlags
	protocol := a[2].int()
	switch {
	case family == unix.AF_INET6: // libraries probe these three
		p.deny("IPv6")
		return 0, unix.EAFNOSUPPORT
	case family == unix.AF_NETLINK:
		p.deny("netlink")
		return 0, unix.EAFNOSUPPORT
	case protocol == unix.IPPROTO_MPTCP:
		return 0, unix.EPROTONOSUPPORT
	case family != unix.AF_INET && family != unix.AF_UNIX,
		kind != unix.SOCK_STREAM && kind != unix.SOCK_DGRAM,
		protocol != 0 && protocol != unix.IPPROTO_TCP && protocol != unix.IPPROTO_UDP:
		return 0, Unsupported
	default:
		s := p.Host.Net.NewSocket(family, kind)
		capacity := socketCapacity
		if family == unix.AF_INET && kind == unix.SOCK_STREAM {
			capacity = tcpCapacity
		}
		p.kernel.sizeBuffers(capacity, s)
		return p.installSocket(s, a[1]), 0
	}
}

func socketpair(p *Process, a Args) (int, syscall.Errno) {
	if a[0].int() != unix.AF_UNIX || a[1].int()&^socketFlags != unix.SOCK_STREAM {
		return 0, Unsupported
	}
	first, second := netstack.Pair(p.Host.Net, p.Host.Net)
	p.kernel.sizeBuffers(socketCapacity, first, second)
	*at[[2]int32](a[3]) = [2]int32{int32(p.installSocket(first, a[1])), int32(p.installSocket(second, a[1]))}
	return 0, 0
}

// decodeAddr reads a struct sockaddr. The path of a Unix socket is created for bind, and otherwise looked up.
func (t target) decodeAddr(b []byte, binds bool) (a netstack.Addr, errno syscall.Errno) {
	switch {
	case len(b) == 2 && binds && t.socket.Family == unix.AF_UNIX: // Bind chooses a name
		return a, 0
	case len(b) < 3, t.socket.Family == unix.AF_INET && len(b) < unix.SizeofSockaddrInet4:
		return a, unix.EINVAL
	case int(binary.LittleEndian.Uint16(b)) != t.socket.Family:
		return a, unix.EAFNOSUPPORT
	case t.socket.Family == unix.AF_INET:
		a.IP = netip.AddrPortFrom(netip.AddrFrom4([4]byte(b[4:])), binary.BigEndian.Uint16(b[2:]))
		if !binds && t.socket.IsOutside(a.IP) {
			t.process.deny("the address " + a.IP.String())
		}
		return a, 0
	case b[2] == 0:
		return netstack.Addr{Name: "@" + string(b[3:])}, 0
	}
	p := t.process
	a.Name, _, _ = strings.Cut(string(b[2:]), "\x00")
	e, errno := p.kernel.FS.Resolve(p.dir, a.Name, !binds)
	if errno == 0 && binds {
		_, errno = p.files.Create(e, unix.S_IFSOCK|0o777&^p.umask, "")
	}
	switch {
	case errno == unix.EEXIST:
		return a, unix.EADDRINUSE
	case errno != 0:
		return a, errno
	case e.Inode() == nil:
		return a, unix.ENOENT
	}
	a.Inode = e.Inode().Number
	return a, 0
}

// encodeAddr writes a struct sockaddr and its length, unless to is nil.
func (t target) encodeAddr(a netstack.Addr, to *byte, length *uint32) {
	if to == nil {
		return
	}
	b := binary.LittleEndian.AppendUint16(make([]byte, 0, unix.SizeofSockaddrAny), uint16(t.socket.Family))
	switch {
	case a.IP.IsValid():
		b = append(binary.BigEndian.AppendUint16(b, a.IP.Port()), a.IP.Addr().AsSlice()...)[:unix.SizeofSockaddrInet4]
	case t.socket.Family == unix.AF_INET: // the source of a read from a stream
		b = nil
	case a.Inode != 0:
		b = append(b, a.Name+"\x00"...)
	case a.Name != "":
		b = append(b, "\x00"+a.Name[1:]...)
	}
	copy(unsafe.Slice(to, *length), b)
	*length = uint32(len(b))
}

func bind(t target, a Args) (int, syscall.Errno) {
	addr, errno := t.decodeAddr(array[byte](a[1], a[2]), true)
	if errno != 0 {
		return 0, errno
	}
	errno = t.socket.Bind(addr)
	if errno == unix.EADDRNOTAVAIL {
		t.process.deny("the address " + addr.IP.String())
	}
	return 0, errno
}

func listen(t target, _ Args) (int, syscall.Errno)   { return 0, t.socket.Listen() }
func shutdown(t target, a Args) (int, syscall.Errno) { return 0, t.socket.Shutdown(a[1].int()) }

func accept4(t target, a Args) (int, syscall.Errno) {
	for {
		s, from, errno := t.socket.Accept()
		if errno == 0 {
			t.encodeAddr(from, at[byte](a[1]), at[uint32](a[2]))
			return t.process.installSocket(s, a[3]), 0
		}
		if !t.retries(errno, 0, &t.socket.Readable) {
			return 0, errno
		}
	}
}

func connect(t target, a Args) (int, syscall.Errno) {
	addr, errno := t.decodeAddr(array[byte](a[1], a[2]), false)
	if errno == 0 {
		errno = t.socket.Connect(addr)
	}
	for errno == unix.EINPROGRESS && t.retries(unix.EAGAIN, 0, &t.socket.Writable) {
		if t.socket.CanWrite() {
			errno = syscall.Errno(t.socket.Option(netstack.Option{Level: unix.SOL_SOCKET, Name: unix.SO_ERROR}))
		}
	}
	return 0, errno
}

func getsockname(t target, a Args) (int, syscall.Errno) {
	t.encodeAddr(t.socket.Local, at[byte](a[1]), at[uint32](a[2]))
	return 0, 0
}

func getpeername(t target, a Args) (int, syscall.Errno) {
	addr, errno := t.socket.Peer()
	if errno == 0 {
		t.encodeAddr(addr, at[byte](a[1]), at[uint32](a[2]))
	}
	return 0, errno
}

var linger = netstack.Option{Level: unix.SOL_SOCKET, Name: unix.SO_LINGER}

// setsockopt stores any option that is an integer. Most only tune what is not simulated.
func setsockopt(t target, a Args) (int, syscall.Errno) {
	switch o := (netstack.Option{Level: a[1].int(), Name: a[2].int()}); {
	case o == linger && at[unix.Linger](a[3]).Onoff == 0:
		t.socket.SetOption(o, -1)
	case o == linger:
		t.socket.SetOption(o, int(at[unix.Linger](a[3]).Linger))
	case a[4].int() == 4:
		t.socket.SetOption(o, int(*at[int32](a[3])))
		if t.socket.Ignores(o) {
			t.process.denyOption(o)
		}
	default:
		return 0, Unsupported
	}
	return 0, 0
}

func getsockopt(t target, a Args) (int, syscall.Errno) {
	switch o := (netstack.Option{Level: a[1].int(), Name: a[2].int()}); {
	case o == linger:
		seconds := int32(t.socket.Option(o))
		*at[unix.Linger](a[3]) = unix.Linger{Onoff: min(seconds+1, 1), Linger: max(seconds, 0)}
	case *at[uint32](a[4]) == 4:
		*at[int32](a[3]) = int32(t.socket.Option(o))
	default: // statistics, which libraries probe
		t.process.denyOption(o)
		return 0, unix.ENOPROTOOPT
	}
	return 0, 0
}

// send sends to a struct sockaddr, or to the peer if that is empty. A blocking socket sends all of b.
func (t target) send(b, sockaddr []byte, flags int) (sent int, errno syscall.Errno) {
	if flags&^(unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL|unix.MSG_MORE) != 0 {
		return 0, Unsupported
	}
	var to *netstack.Addr
	if len(sockaddr) > 0 {
		addr, errno := t.decodeAddr(sockaddr, false)
		if errno != 0 {
			return 0, errno
		}
		to = &addr
	}
	for {
		n, errno := t.socket.Send(b[sent:], to)
		switch {
		case errno == 0:
			if sent += n; sent == len(b) {
				return sent, 0
			}
		case t.retries(errno, flags, &t.socket.Writable):
		case sent > 0:
			return sent, 0
		default:
			return 0, errno
		}
	}
}

// receive returns the whole size of a datagram, even if b is shorter.
func (t target) receive(b []byte, flags int) (int, netstack.Addr, syscall.Errno) {
	if flags&^(unix.MSG_DONTWAIT|unix.MSG_PEEK|unix.MSG_CMSG_CLOEXEC) != 0 {
		return 0, netstack.Addr{}, Unsupported
	}
	peek := flags&unix.MSG_PEEK != 0
	t.hasPeeked = t.hasPeeked || peek
	for {
		n, from, errno := t.socket.Receive(t.shortened(b), peek)
		if !t.retries(errno, flags, &t.socket.Readable) {
			return n, from, errno
		}
	}
}

func sendto(t target, a Args) (int, syscall.Errno) {
	return t.send(array[byte](a[1], a[2]), array[byte](a[4], a[5]), a[3].int())
}

func recvfrom(t target, a Args) (int, syscall.Errno) {
	b := array[byte](a[1], a[2])
	n, from, errno := t.receive(b, a[3].int())
	if errno == 0 {
		t.encodeAddr(from, at[byte](a[4]), at[uint32](a[5]))
	}
	return min(n, len(b)), errno
}

func sendmsg(t target, a Args) (int, syscall.Errno) {
	m := at[unix.Msghdr](a[1])
	if m.Controllen > 0 {
		return 0, Unsupported
	}
	return t.send(gather(unsafe.Slice(m.Iov, m.Iovlen)), unsafe.Slice(m.Name, m.Namelen), a[2].int())
}

func recvmsg(t target, a Args) (int, syscall.Errno) {
	m := at[unix.Msghdr](a[1])
	vectors := unsafe.Slice(m.Iov, m.Iovlen)
	b := gather(vectors)
	n, from, errno := t.receive(b, a[2].int())
	if errno != 0 {
		return 0, errno
	}
	m.Controllen = 0
	m.Flags = 0
	if n > len(b) {
		n, m.Flags = len(b), unix.MSG_TRUNC
	}
	scatter(vectors, b[:n])
	t.encodeAddr(from, m.Name, &m.Namelen)
	return n, 0
}
