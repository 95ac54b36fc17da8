//go:build linux && (amd64 || arm64)

package netstack

import (
	"net/netip"
	"slices"
	"syscall"

	"github.com/distkit/dist/internal/sim/kernel/sched"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// An Addr is the address of a socket of any family.
type Addr struct {
	IP    netip.AddrPort // never IPv4-mapped
	Name  string         // of a Unix socket: its path, or "@" and its abstract name
	Inode uint64         // of that path
}

// A Socket is a socket of AF_INET, AF_INET6 or AF_UNIX, and of SOCK_STREAM or SOCK_DGRAM. A Unix socket may also be
// of SOCK_SEQPACKET.
type Socket struct {
	Family, Type       int
	Local              Addr
	Readable, Writable sched.Signal

	host    *Host
	remote  Addr
	options map[Option]int
	state   state
	closed  bool
	err     syscall.Errno // for the next call

	isBound  bool
	isFixed  bool // its port is not ephemeral
	isLeased bool // it is bound to an address from Host.Declare

	isClient   bool // it has got its port without asking for one
	hasHadPeer bool // of a listener: some dial has reached it

	hasHeardLocally bool // the last thing that has arrived came over loopback
	growsBuffer     bool // see LetBufferGrow

	readShut, writeShut bool
	backlog             []*Socket
	maxBacklog          int
	stream
	unixState
	datagrams datagrams
}

type state int

const (
	unconnected state = iota
	listening
	connecting
	embryonic // the server's end, before the SYN has arrived
	connected
	ended // by a reset or a timeout
)

// NewSocket returns a socket that is not bound.
func (h *Host) NewSocket(family, kind int) *Socket {
	s := &Socket{Family: family, Type: kind, host: h}
	switch family {
	case syscall.AF_INET:
		s.Local.IP = netip.AddrPortFrom(any4, 0)
	case syscall.AF_INET6:
		s.Local.IP = netip.AddrPortFrom(any6, 0)
	}
	return s
}

// IsInternet reports whether the socket is of TCP or UDP.
func (s *Socket) IsInternet() bool { return s.Family != syscall.AF_UNIX }

func (s *Socket) takeError() syscall.Errno {
	errno := s.err
	s.err = 0
	return errno
}

// Connect is connect(2). A TCP socket becomes writable when EINPROGRESS is over.
func (s *Socket) Connect(a Addr) syscall.Errno {
	switch {
	case s.isUnixDatagram():
		r, errno := s.receiverFor(a)
		if errno == 0 {
			s.setTarget(r)
		}
		return errno
	case s.ConnectsByRoute(a.IP):
		return s.connectByRoute(a.IP)
	case s.Type == syscall.SOCK_DGRAM:
	case s.state == connecting:
		return syscall.EALREADY
	case s.err != 0:
		return s.takeError()
	case s.state != unconnected:
		return syscall.EISCONN
	}
	p, errno := s.pathTo(a)
	if errno == 0 {
		errno = s.autobind()
	}
	if errno != 0 {
		return errno
	}
	local := s.Local
	if local.IP.Addr().IsUnspecified() {
		local = s.source(&p)
	}
	if s.isTCP() && s.hasTwin(local.IP, p.dialed) {
		return syscall.EADDRNOTAVAIL
	}
	s.Local, s.remote = local, Addr{IP: p.dialed}
	if s.Type == syscall.SOCK_DGRAM {
		s.state = connected
		return 0
	}
	return s.dial(p)
}

// connectByRoute is Connect for an address that ConnectsByRoute accepts.
func (s *Socket) connectByRoute(a netip.AddrPort) syscall.Errno {
	_, errno := s.destination(a)
	if errno == 0 {
		errno = s.autobind()
	}
	if errno != 0 {
		return errno
	}
	if s.Local.IP.Addr().IsUnspecified() {
		s.Local.IP = netip.AddrPortFrom(s.host.private, s.Local.IP.Port())
	}
	s.remote, s.state = Addr{IP: a}, connected
	return 0
}

// isConnected reports whether the socket has a peer. TCP has none after a FIN in each direction.
func (s *Socket) isConnected() bool {
	bothShut := s.eof && s.writeShut
	return s.state == connected && (s.Family == syscall.AF_UNIX || !bothShut)
}

// Peer is getpeername(2).
func (s *Socket) Peer() (Addr, syscall.Errno) {
	if !s.isConnected() {
		return Addr{}, syscall.ENOTCONN
	}
	return s.remote, 0
}

// Send sends some of b. A stream ignores h, and a datagram without it goes to the socket's peer.
func (s *Socket) Send(b []byte, h *Header) (int, syscall.Errno) {
	switch {
	case s.Protocol() == syscall.IPPROTO_UDP:
		return len(b), s.sendDatagram(b, h)
	case s.isUnixStream() && s.conn == nil:
		return 0, syscall.ENOTCONN
	case s.err != 0 && (s.IsInternet() || s.Type != syscall.SOCK_STREAM):
		return 0, s.takeError()
	case s.cannotSend():
		return 0, syscall.EPIPE
	case s.isUnixDatagram():
		var to Addr
		if h != nil {
			to = h.To
		}
		return len(b), s.sendUnixDatagram(b, to)
	}
	return s.write(b)
}

// Receive receives into b. For a message, n is its whole size. h is nil except for a datagram. With peek, the data stays.
func (s *Socket) Receive(b []byte, peek bool) (n int, h *Header, errno syscall.Errno) {
	switch s.Type {
	case syscall.SOCK_DGRAM:
		return s.receiveDatagram(b, peek)
	case syscall.SOCK_SEQPACKET:
		n, errno = s.readPacket(b, peek)
	default:
		n, errno = s.read(b, peek)
	}
	return n, nil, errno
}

// IsReadShut reports whether the socket has been shut down for reading. A blocking call then ends, even where Receive or Accept
// returns EAGAIN.
func (s *Socket) IsReadShut() bool { return s.readShut }

// Unread returns how many bytes the next Receive can get.
func (s *Socket) Unread() int {
	if len(s.datagrams.queue) > 0 {
		return len(s.datagrams.queue[0].data)
	}
	return s.in.Len()
}

func (s *Socket) hasInput() bool {
	return s.in.Len()+len(s.pieces)+len(s.backlog)+len(s.datagrams.queue) > 0
}

// CanRead reports whether Receive or Accept would return something other than EAGAIN.
func (s *Socket) CanRead() bool {
	if s.Type == syscall.SOCK_DGRAM || s.state == listening {
		return s.hasInput() || s.err != 0
	}
	atEnd := s.eof || s.readShut || s.state == unconnected || s.state == ended
	return s.hasInput() || atEnd || s.err != 0
}

// CanWrite reports whether a Send that has returned EAGAIN should be tried again.
func (s *Socket) CanWrite() bool {
	if s.cannotSend() || s.err != 0 {
		return true
	}
	isRefused := s.refusedBy != nil && s.refusedBy.refuses(s)
	if isRefused {
		s.refusedBy.awaitRoom(s)
	}
	return s.isWritable() && !isRefused
}

// isWritable reports whether the socket has POLLOUT.
func (s *Socket) isWritable() bool {
	switch {
	case s.isUnixDatagram(), s.isDirect():
		return s.hasSendSpace() && !s.targetIsFull()
	case s.Type == syscall.SOCK_STREAM && s.state == connected:
		return s.cannotSend() || s.window() > s.sendCapacity()/3 // see sk_stream_min_wspace in Linux
	}
	return s.state != connecting && s.state != listening
}

// Events returns the events of poll(2) that have occurred.
func (s *Socket) Events() (events int16) {
	hasFIN := s.eof && (s.isDirect() || !s.peer.hasZeroWindow()) // it cannot overtake data
	atEnd := hasFIN || s.readShut || s.state == ended
	if s.hasInput() {
		events |= unix.POLLIN
	}
	if atEnd {
		events |= unix.POLLIN | unix.POLLRDHUP
	}
	if s.isWritable() {
		events |= unix.POLLOUT
	}
	if s.err != 0 {
		events |= unix.POLLERR
	}
	bothShut := atEnd && s.cannotSend()
	neverConnected := s.Type != syscall.SOCK_DGRAM && s.state == unconnected
	if bothShut || neverConnected || s.state == ended {
		events |= unix.POLLHUP
	}
	return events
}

// cannotSend reports whether the sending side is shut down. The peer of a Unix socket can do that too.
func (s *Socket) cannotSend() bool {
	peerStoppedReading := s.peer != nil && (s.peer.closed || s.peer.readShut)
	return s.writeShut || (s.isUnixStream() && peerStoppedReading)
}

// isUnixStream includes SOCK_SEQPACKET.
func (s *Socket) isUnixStream() bool { return !s.IsInternet() && s.Type != syscall.SOCK_DGRAM }

func (s *Socket) isUnixDatagram() bool { return !s.IsInternet() && s.Type == syscall.SOCK_DGRAM }

func (s *Socket) isTCP() bool { return s.IsInternet() && s.Type == syscall.SOCK_STREAM }

func (s *Socket) wake() {
	s.Readable.Broadcast()
	s.Writable.Broadcast()
}

// Shutdown is shutdown(2).
func (s *Socket) Shutdown(how int) syscall.Errno {
	switch {
	case how < syscall.SHUT_RD || how > syscall.SHUT_RDWR:
		return syscall.EINVAL
	case s.isTCP() && s.state == listening:
		if how != syscall.SHUT_WR {
			s.state = unconnected
			s.resetBacklog()
			s.wake()
		}
		return 0
	case s.isTCP() && s.state == connecting:
		s.hangUp()
		s.err = syscall.ECONNRESET
		s.wake()
		return 0
	case s.isTCP() && !s.isConnected():
		return syscall.ENOTCONN
	}
	s.readShut = s.readShut || how != syscall.SHUT_WR
	if how != syscall.SHUT_RD && !s.writeShut {
		s.writeShut = true
		if s.conn != nil {
			s.transmit(segment{kind: fin})
		}
	}
	s.wake()
	if s.isUnixStream() && s.conn != nil {
		s.peer.wake()
	}
	if s.IsInternet() && s.state == unconnected { // UDP has shut down nonetheless
		return syscall.ENOTCONN
	}
	return 0
}

// Close closes the socket. What it has sent is still delivered.
func (s *Socket) Close() {
	if s.isBound {
		n := s.host.net
		key := s.bindingOf(s.Local)
		n.bound[key] = slices.DeleteFunc(n.bound[key], func(other *Socket) bool { return other == s })
		if len(n.bound[key]) == 0 {
			delete(n.bound, key)
		}
		s.noteRelease()
	}
	s.closed = true
	s.resetBacklog()
	s.dropDatagrams()
	if s.conn != nil {
		s.hangUp()
	}
	s.wake()
}
