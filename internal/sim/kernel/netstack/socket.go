//go:build linux && (amd64 || arm64)

package netstack

import (
	"fmt"
	"net/netip"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// An Addr is the address of a socket of either family.
type Addr struct {
	IP    netip.AddrPort
	Name  string // of a Unix socket: its path, or "@" and its abstract name
	Inode uint64 // of that path
}

// A Socket is a socket of AF_INET or AF_UNIX, and of SOCK_STREAM or SOCK_DGRAM.
type Socket struct {
	Family, Type       int
	Local              Addr
	Readable, Writable sched.Signal

	host    *Host
	remote  Addr
	options map[Option]int
	state   state
	isBound bool
	closed  bool
	err     syscall.Errno // for the next call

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

var (
	anyAddr  = netip.IPv4Unspecified()
	loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})
)

// NewSocket returns a socket that is not bound.
func (h *Host) NewSocket(family, kind int) *Socket {
	s := &Socket{Family: family, Type: kind, host: h}
	if family == syscall.AF_INET {
		s.Local.IP = netip.AddrPortFrom(anyAddr, 0)
	}
	return s
}

func (s *Socket) takeError() syscall.Errno {
	errno := s.err
	s.err = 0
	return errno
}

// A binding is what sockets compete for.
type binding struct {
	kind  int
	port  uint16
	name  string
	inode uint64
}

func (s *Socket) bindingOf(a Addr) binding {
	if a.Inode != 0 {
		a.Name = ""
	}
	return binding{s.Type, a.IP.Port(), a.Name, a.Inode}
}

// The ephemeral ports of Linux.
const (
	firstPort = 32768
	ports     = 28232
)

// Bind is bind(2).
func (s *Socket) Bind(a Addr) syscall.Errno {
	n := s.host.net
	ip := a.IP.Addr()
	switch {
	case s.Family == syscall.AF_INET && !ip.IsLoopback() && ip != anyAddr:
		return syscall.EADDRNOTAVAIL
	case s.isBound, s.conn != nil:
		return syscall.EINVAL
	}
	for tries := 0; s.Family == syscall.AF_INET && a.IP.Port() == 0; tries++ {
		if tries == ports {
			return syscall.EADDRINUSE
		}
		s.host.port = firstPort + (s.host.port+1-firstPort)%ports
		if free := (Addr{IP: netip.AddrPortFrom(ip, s.host.port)}); n.bound[s.bindingOf(free)] == nil && !s.conflicts(free) {
			a = free
		}
	}
	for i := 0; s.Family == syscall.AF_UNIX && a.Name == ""; i++ { // see "Autobind feature" in unix(7)
		if free := (Addr{Name: fmt.Sprintf("@%05x", i)}); !s.conflicts(free) {
			a = free
		}
	}
	if s.conflicts(a) {
		return syscall.EADDRINUSE
	}
	s.Local = a
	s.isBound = true
	if s.Family == syscall.AF_INET {
		n.owners[endpoint{s.Type, a.IP}] = s.host
	}
	n.bound[s.bindingOf(a)] = append(n.bound[s.bindingOf(a)], s)
	if s.Type == syscall.SOCK_DGRAM && !s.host.isClient && n.fronts[a.IP].IsValid() {
		n.routedDatagrams = true
	}
	return 0
}

// autobind gives an Internet socket a port, unless it has one.
func (s *Socket) autobind(ip netip.Addr) syscall.Errno {
	if s.isBound || s.Family != syscall.AF_INET {
		return 0
	}
	return s.Bind(Addr{IP: netip.AddrPortFrom(ip, 0)})
}

// conflicts reports whether another socket, or a route, keeps s from using an address.
func (s *Socket) conflicts(a Addr) bool {
	n := s.host.net
	overlaps := func(other netip.AddrPort) bool {
		hasWildcard := other.Addr() == anyAddr || a.IP.Addr() == anyAddr
		return other.Port() == a.IP.Port() && (other == a.IP || hasWildcard)
	}
	if a.IP.Addr() == anyAddr {
		for front := range n.routes {
			if overlaps(front) {
				return true
			}
		}
	}
	return n.routes[a.IP].host != nil || slices.ContainsFunc(n.bound[s.bindingOf(a)], func(other *Socket) bool {
		both := func(name int) bool {
			return s.Family == syscall.AF_INET && s.option(name) != 0 && other.option(name) != 0
		}
		mayShare := both(unix.SO_REUSEPORT) || (both(syscall.SO_REUSEADDR) && other.state != listening)
		return other != s && overlaps(other.Local.IP) && !mayShare
	})
}

// receiverAt returns the socket that gets what s sends to an address, or nil.
func (s *Socket) receiverAt(a Addr) (found *Socket) {
	for _, other := range s.host.net.bound[s.bindingOf(a)] {
		switch {
		case s.Type == syscall.SOCK_STREAM && other.state != listening:
		case other.Local.IP == a.IP:
			return other
		case other.Local.IP.Addr() == anyAddr:
			found = other
		}
	}
	return found
}

// A path leads from a socket to an address.
type path struct {
	to          Addr // behind any route
	host        *Host
	routed      bool
	there, back *Link
}

func (s *Socket) pathTo(a Addr) (path, syscall.Errno) {
	if a.IP.Addr() == anyAddr {
		a.IP = netip.AddrPortFrom(loopback, a.IP.Port())
	}
	if s.Family == syscall.AF_INET && !a.IP.Addr().IsLoopback() {
		return path{}, syscall.ENETUNREACH
	}
	p := path{to: a, host: s.host}
	if r, ok := s.host.net.routes[a.IP]; ok {
		p.to.IP = r.behind
		p.host = r.host
		p.routed = true
	} else if receiver := s.receiverAt(a); receiver != nil {
		p.host = receiver.host
	} else if owner := s.host.net.lastOwner(s.Type, a.IP); owner != nil && owner.isOff {
		p.host = owner
	}
	p.there, p.back = s.host.own, p.host.own
	isReply := s.Type == syscall.SOCK_DGRAM && s.host.net.fronts[s.Local.IP].IsValid()
	betweenNodes := !s.host.isClient && !p.host.isClient
	meetsFaults := p.routed || isReply || betweenNodes
	if s.Family == syscall.AF_INET && p.host != s.host && meetsFaults {
		p.there, p.back = s.host.To(p.host), p.host.To(s.host)
	}
	return p, 0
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
	if errno == 0 && s.Family == syscall.AF_UNIX && s.receiverAt(a) == nil {
		errno = syscall.ECONNREFUSED
	}
	if errno == 0 {
		errno = s.autobind(loopback)
	}
	if errno != 0 {
		return errno
	}
	s.remote = p.to
	if p.routed {
		s.remote = a
	}
	s.Local = s.source()
	if s.Type == syscall.SOCK_DGRAM {
		s.state = connected
		return 0
	}
	return s.dial(p)
}

// source returns the address that a socket sends from.
func (s *Socket) source() Addr {
	if s.Local.IP.Addr() == anyAddr {
		return Addr{IP: netip.AddrPortFrom(loopback, s.Local.IP.Port())}
	}
	return s.Local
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

// Send sends some of b. to is nil for the socket's peer.
func (s *Socket) Send(b []byte, to *Addr) (int, syscall.Errno) {
	switch {
	case s.isUnixStream() && s.conn == nil:
		return 0, syscall.ENOTCONN
	case s.err != 0 && !s.isUnixStream():
		return 0, s.takeError()
	case s.cannotSend():
		return 0, syscall.EPIPE
	case s.Type == syscall.SOCK_DGRAM:
		return len(b), s.sendDatagram(b, to)
	}
	return s.write(b)
}

// Receive receives into b. For a datagram, n is its whole size. With peek, the data stays.
func (s *Socket) Receive(b []byte, peek bool) (n int, from Addr, errno syscall.Errno) {
	if s.Type == syscall.SOCK_DGRAM {
		return s.receiveDatagram(b, peek)
	}
	n, errno = s.read(b, peek)
	return n, Addr{}, errno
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
	case s.Family == syscall.AF_INET && !s.isConnected():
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
