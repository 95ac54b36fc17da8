//go:build linux && (amd64 || arm64)

package kernel

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"strings"
	"syscall"
	"unsafe"

	"github.com/distkit/dist/internal/sim/kernel/netstack"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file has the calls that create and connect sockets.

var socketCalls = table{
	unix.SYS_SOCKET:      socket,
	unix.SYS_SOCKETPAIR:  socketpair,
	unix.SYS_BIND:        onSocket(bind),
	unix.SYS_LISTEN:      onSocket(listen),
	unix.SYS_ACCEPT:      onSocket(accept),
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
	unix.SYS_SENDMMSG:    onSocket(sendmmsg),
	unix.SYS_RECVMMSG:    onSocket(recvmmsg),
}

func onSocket(f func(target, Args) (int, syscall.Errno)) call {
	return onDescriptor(func(t target, a Args) (int, syscall.Errno) {
		if !t.isSocket() {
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
	case family == unix.AF_NETLINK: // libraries probe these two
		p.deny("netlink")
		return 0, unix.EAFNOSUPPORT
	case p.isFenced():
		return 0, syscall.ENETDOWN
	case protocol == unix.IPPROTO_MPTCP:
		return 0, unix.EPROTONOSUPPORT
	case !hasSockets(family, kind), protocol != 0 && protocol != unix.IPPROTO_TCP && protocol != unix.IPPROTO_UDP:
		return 0, Unsupported
	}
	s := p.Host.Net.NewSocket(family, kind)
	if protocol != 0 && protocol != s.Protocol() {
		return 0, unix.EPROTONOSUPPORT
	}
	p.kernel.sizeBuffers(s)
	return p.installSocket(s, a[1]), 0
}

// hasSockets reports whether the model has sockets of a family and a type.
func hasSockets(family, kind int) bool {
	switch kind {
	case unix.SOCK_STREAM, unix.SOCK_DGRAM:
		return family == unix.AF_INET || family == unix.AF_INET6 || family == unix.AF_UNIX
	case unix.SOCK_SEQPACKET:
		return family == unix.AF_UNIX
	}
	return false
}

func socketpair(p *Process, a Args) (int, syscall.Errno) {
	family, kind := a[0].int(), a[1].int()&^socketFlags
	switch {
	case !hasSockets(family, kind):
		return 0, Unsupported
	case family != unix.AF_UNIX:
		return 0, unix.EOPNOTSUPP
	}
	first, second := p.Host.Net.Pair(kind)
	*at[[2]int32](a[3]) = [2]int32{int32(p.installSocket(first, a[1])), int32(p.installSocket(second, a[1]))}
	return 0, 0
}

// decodeAddr reads a struct sockaddr. The path of a Unix socket is created for bind, and otherwise looked up.
func (t target) decodeAddr(b []byte, binds bool) (a netstack.Addr, errno syscall.Errno) {
	switch {
	case len(b) == 2 && binds && t.socket.Family == unix.AF_UNIX: // Bind chooses a name
		return a, 0
	case len(b) >= 2 && !binds && binary.LittleEndian.Uint16(b) == unix.AF_UNSPEC: // it would disconnect
		return a, Unsupported
	case len(b) < 3:
		return a, unix.EINVAL
	case t.socket.IsInternet():
		a.IP, errno = t.decodeIP(b, binds)
		return a, errno
	case binary.LittleEndian.Uint16(b) != unix.AF_UNIX:
		return a, unix.EINVAL
	case b[2] == 0:
		return netstack.Addr{Name: "@" + string(b[3:])}, 0
	}
	p := t.process
	a.Name, _, _ = strings.Cut(string(b[2:]), "\x00")
	e, errno := p.view.Resolve(p.dir, a.Name, !binds)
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
	case !binds && p.permit(e.Inode(), unix.W_OK) != 0:
		return a, unix.EACCES
	}
	a.Inode = e.Inode().Number
	return a, 0
}

// decodeIP reads a struct sockaddr_in or sockaddr_in6. A UDP socket of IPv6 can send to either.
func (t target) decodeIP(b []byte, binds bool) (netip.AddrPort, syscall.Errno) {
	const minSize6 = 24 // the scope is optional
	family := int(binary.LittleEndian.Uint16(b))
	expected := t.socket.Family
	if family == unix.AF_INET && t.socket.Type == unix.SOCK_DGRAM && !binds {
		expected = family
	}
	var ip netip.Addr
	switch {
	case len(b) < unix.SizeofSockaddrInet4, expected == unix.AF_INET6 && len(b) < minSize6:
		return netip.AddrPort{}, unix.EINVAL
	case family != expected:
		return netip.AddrPort{}, unix.EAFNOSUPPORT
	case family == unix.AF_INET:
		ip = netip.AddrFrom4([4]byte(b[4:]))
	default:
		ip = netip.AddrFrom16([16]byte(b[8:])).Unmap()
	}
	return netip.AddrPortFrom(ip, binary.BigEndian.Uint16(b[2:])), 0
}

// encodeAddr writes a struct sockaddr and its length, unless to is nil.
func (t target) encodeAddr(a netstack.Addr, to *byte, length *uint32) {
	if to == nil {
		return
	}
	b := binary.LittleEndian.AppendUint16(make([]byte, 0, unix.SizeofSockaddrAny), uint16(t.socket.Family))
	switch {
	case a.IP.IsValid() && t.socket.Family == unix.AF_INET6:
		b = binary.BigEndian.AppendUint16(b, a.IP.Port())[:unix.SizeofSockaddrInet6]
		*(*[16]byte)(b[8:]) = a.IP.Addr().As16()
	case a.IP.IsValid():
		b = append(binary.BigEndian.AppendUint16(b, a.IP.Port()), a.IP.Addr().AsSlice()...)[:unix.SizeofSockaddrInet4]
	case a.Inode != 0:
		b = append(b, a.Name+"\x00"...)
	case a.Name != "":
		b = append(b, "\x00"+a.Name[1:]...)
	}
	copy(unsafe.Slice(to, *length), b)
	*length = uint32(len(b))
}

// encodeSender is encodeAddr for the source of n bytes that have been received. Neither TCP nor a Unix socket without a name has one.
func (t target) encodeSender(n int, h *netstack.Header, to *byte, length *uint32) {
	var from netstack.Addr
	if h != nil {
		from = h.From
	} else if n > 0 && !t.socket.IsInternet() {
		from = t.socket.Remote()
	}
	if from != (netstack.Addr{}) {
		t.encodeAddr(from, to, length)
	} else if to != nil {
		*length = 0
	}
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
	const firstUnprivileged = 1024 // by default; containers have 0
	if port := addr.IP.Port(); port > 0 && port < firstUnprivileged && t.process.kernel.uid != 0 {
		t.process.deny("the machine's rule for privileged ports")
	}
	return 0, errno
}

func listen(t target, a Args) (int, syscall.Errno) {
	errno := t.socket.Listen(a[1].int())
	t.noteListener()
	return 0, errno
}

func shutdown(t target, a Args) (int, syscall.Errno) { return 0, t.socket.Shutdown(a[1].int()) }

func accept(t target, a Args) (int, syscall.Errno) { return accept4(t, Args{a[0], a[1], a[2]}) }

func accept4(t target, a Args) (int, syscall.Errno) {
	if errno := t.useSocket(); errno != 0 {
		return 0, errno
	}
	for {
		s, from, errno := t.socket.Accept()
		if errno == 0 {
			t.encodeAddr(from, at[byte](a[1]), at[uint32](a[2]))
			fd := t.process.installSocket(s, a[3])
			t.process.descriptor(fd).owner = t.owner
			return fd, 0
		}
		if errno == unix.EAGAIN && t.blocks(0) && t.socket.IsReadShut() {
			return 0, unix.EINVAL
		}
		if !t.retries(errno, 0, &t.socket.Readable) {
			return 0, errno
		}
	}
}

func connect(t target, a Args) (int, syscall.Errno) {
	addr, errno := t.decodeAddr(array[byte](a[1], a[2]), false)
	if errno == 0 && !t.socket.ConnectsByRoute(addr.IP) {
		t.noteDestination(addr)
	}
	if errno = cmp.Or(errno, t.useSocket()); errno == 0 {
		t.noteDial(addr)
		errno = t.socket.Connect(addr)
	}
	for errno == unix.EINPROGRESS && t.retries(unix.EAGAIN, 0, &t.socket.Writable) {
		if t.socket.CanWrite() {
			errno = syscall.Errno(t.socket.Option(option(unix.SOL_SOCKET, unix.SO_ERROR)))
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
