//go:build linux && (amd64 || arm64)

package netstack

import (
	"net/netip"
	"slices"
	"syscall"

	"github.com/distkit/dist/internal/sim/kernel/unix"

	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// An Addr is the address of a socket of any family.
type Addr struct {
	IP    netip.AddrPort // never IPv4-mapped
	Name  string         // of a Unix socket: its path, or "@" and its abstract name
	Inode uint64         // of that path
}

// A Socket is a socket of AF_INET, AF_INET6 or AF_UNIX, and of SOCK_STREAM or SOCK_DGRAM.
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

	readShut, writeShut bool
	backlog             []*Socket
	stream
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
	s.remote = a
	s.remote.IP = p.dialed
	if s.Local.IP.Addr().IsUnspecified() {
		s.Local = s.source(&p)
	}
	if s.Type == syscall.SOCK_DGRAM {
		s.state = connected
		return 0
	}
	return s.dial(p)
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
	case s.isUnixStream() && s.conn == nil:
		return 0, syscall.ENOTCONN
	case s.err != 0 && !s.isUnixStream():
		return 0, s.takeError()
	case s.cannotSend():
		return 0, syscall.EPIPE
	case s.Type == syscall.SOCK_DGRAM:
		return len(b), s.sendDatagram(b, h)
	}
	return s.write(b)
}

// Receive receives into b. For a datagram, n is its whole size; otherwise h is nil. With peek, the data stays.
func (s *Socket) Receive(b []byte, peek bool) (n int, h *Header, errno syscall.Errno) {
	if s.Type == syscall.SOCK_DGRAM {
		return s.receiveDatagram(b, peek)
	}
	n, errno = s.read(b, peek)
	return n, nil, errno
}

// Unread returns how many bytes the next Receive can get.
func (s *Socket) Unread() int {
	if len(s.datagrams.queue) > 0 {
		return len(s.datagrams.queue[0].data)
	}
	return s.in.Len()
}

// CanRead reports whether Receive or Accept would return something other than EAGAIN.
func (s *Socket) CanRead() bool {
	idle := s.Type == syscall.SOCK_STREAM && (s.state == unconnected || s.state == ended)
	hasInput := s.in.Len()+len(s.backlog)+len(s.datagrams.queue) > 0
	atEnd := s.eof || s.readShut || idle
	return hasInput || atEnd || s.err != 0
}

// CanWrite reports whether Send would return something other than EAGAIN.
func (s *Socket) CanWrite() bool {
	if s.Type == syscall.SOCK_STREAM && s.state == connected {
		return s.cannotSend() || s.window() > 0
	}
	return s.state != connecting && s.state != listening
}

// Events returns the events of poll(2) that have occurred.
func (s *Socket) Events() (events int16) {
	atEnd := s.eof || s.readShut || s.state == ended
	if s.Unread()+len(s.backlog)+len(s.datagrams.queue) > 0 {
		events |= unix.POLLIN
	}
	if atEnd {
		events |= unix.POLLIN | unix.POLLRDHUP
	}
	if s.CanWrite() {
		events |= unix.POLLOUT
	}
	if s.err != 0 {
		events |= unix.POLLERR
	}
	bothShut := atEnd && s.cannotSend()
	neverConnected := s.Type == syscall.SOCK_STREAM && s.state == unconnected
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

func (s *Socket) isUnixStream() bool {
	return s.Family == syscall.AF_UNIX && s.Type == syscall.SOCK_STREAM
}

func (s *Socket) wake() {
	s.Readable.Broadcast()
	s.Writable.Broadcast()
}

// Shutdown is shutdown(2).
func (s *Socket) Shutdown(how int) syscall.Errno {
	switch {
	case how < syscall.SHUT_RD || how > syscall.SHUT_RDWR:
		return syscall.EINVAL
	case s.IsInternet() && !s.isConnected():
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
		s.peer.Writable.Broadcast()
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
	}
	s.closed = true
	for _, waiting := range s.backlog {
		waiting.closed = true
		waiting.abort()
	}
	if s.conn != nil {
		s.hangUp()
	}
	s.wake()
}
