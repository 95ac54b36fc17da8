//go:build linux && (amd64 || arm64)

package netstack

import (
	"bytes"
	"slices"
	"syscall"
)

// This file has what is special about Unix sockets; see net/unix/af_unix.c in Linux. A write puts its data straight into the
// receiver's queue, where it counts against the sender's buffer until it has been read. Nothing is delayed, and nothing is lost.

// Sizes in bytes.
const (
	// DefaultBuffer is wmem_default and rmem_default. Only the buffers of TCP grow.
	DefaultBuffer = 208 << 10

	maxUnixPiece    = 36544 // of a stream
	messageReserve  = 32    // what a message has to leave of the sender's buffer
	defaultMaxQueue = 512   // max_dgram_qlen, as systemd sets it
)

// A piece is a part of a stream, or a message of SOCK_SEQPACKET, that has not been read completely.
type piece struct{ size, unread int }

// unixState is the state that only Unix sockets have.
type unixState struct {
	charged int     // how much of the send buffer is in use
	pieces  []piece // of stream.in

	// These are for datagrams.
	target    *Socket   // what the socket is connected to
	refusedBy *Socket   // the receiver whose queue was full at the last send
	refused   []*Socket // the senders to wake when this queue has room again
}

// Pair returns two connected Unix sockets of a type.
func (h *Host) Pair(kind int) (*Socket, *Socket) {
	s := h.NewSocket(syscall.AF_UNIX, kind)
	other := h.NewSocket(syscall.AF_UNIX, kind)
	if kind == syscall.SOCK_DGRAM {
		s.target, other.target = other, s
	} else {
		s.join(other, path{there: h.net.direct, back: h.net.direct})
	}
	s.state, other.state = connected, connected
	return s, other
}

// Channel returns the ends of a Unix stream between two hosts, for dist's own messages. It has the latency and the buffers of TCP,
// but no faults.
func Channel(a, b *Host) (*Socket, *Socket) {
	s := a.NewSocket(syscall.AF_UNIX, syscall.SOCK_STREAM)
	s.pair(path{host: b, there: a.own, back: b.own})
	s.state, s.peer.state = connected, connected
	return s, s.peer
}

// isDirect reports whether the socket is connected, and its writes arrive at once.
func (s *Socket) isDirect() bool { return s.link == s.host.net.direct }

func (s *Socket) unixPathTo(a Addr) (path, syscall.Errno) {
	n := s.host.net
	if slices.ContainsFunc(n.bound[s.bindingOf(a)], func(other *Socket) bool { return other.Type != s.Type }) {
		return path{}, syscall.EPROTOTYPE
	}
	receiver := s.receiverAt(nil, a)
	if receiver == nil || (receiver.state == listening && receiver.readShut) {
		return path{}, syscall.ECONNREFUSED
	}
	return path{to: receiver.Local, host: receiver.host, there: n.direct, back: n.direct}, 0
}

// hasSendSpace reports whether the socket counts as writable. A write can succeed before that.
func (s *Socket) hasSendSpace() bool { return 4*s.charged <= s.option(syscall.SO_SNDBUF) }

// charge takes space in the send buffer for data of a size, and reports whether there was any.
func (s *Socket) charge(size int) bool {
	if s.charged >= s.option(syscall.SO_SNDBUF) {
		return false
	}
	s.charged += size + datagramOverhead
	return true
}

// refund undoes a charge.
func (s *Socket) refund(size int) {
	s.charged -= size + datagramOverhead
	if s.hasSendSpace() {
		s.Writable.Broadcast()
	}
}

func (s *Socket) maxMessage() int { return s.option(syscall.SO_SNDBUF) - messageReserve }

// writeDirectly sends one piece.
func (s *Socket) writeDirectly(b []byte) (int, syscall.Errno) {
	if s.Type == syscall.SOCK_STREAM {
		b = b[:min(len(b), maxUnixPiece, s.maxMessage()/2-messageReserve)]
	}
	switch {
	case len(b) == 0 && s.Type == syscall.SOCK_STREAM:
		return 0, 0
	case len(b) > s.maxMessage():
		return 0, syscall.EMSGSIZE
	case !s.charge(len(b)):
		return 0, syscall.EAGAIN
	}
	s.peer.pieces = append(s.peer.pieces, piece{len(b), len(b)})
	s.transmit(segment{data: b, effect: s.record(b)})
	return len(b), 0
}

// consume follows a read of n bytes from a stream.
func (s *Socket) consume(n int) {
	for n > 0 && n >= s.pieces[0].unread {
		n -= s.pieces[0].unread
		s.dropPiece()
	}
	if n > 0 {
		s.pieces[0].unread -= n
	}
}

func (s *Socket) dropPiece() {
	size := s.pieces[0].size
	s.pieces = s.pieces[1:]
	s.peer.refund(size)
}

// readPacket is Receive for SOCK_SEQPACKET.
func (s *Socket) readPacket(b []byte, peek bool) (int, syscall.Errno) {
	switch {
	case s.conn == nil:
		return 0, syscall.ENOTCONN
	case s.err != 0:
		return 0, s.takeError()
	case len(s.pieces) == 0 && (s.eof || s.readShut):
		return 0, 0
	case len(s.pieces) == 0:
		return 0, syscall.EAGAIN
	}
	size := s.pieces[0].size
	copy(b, s.in.Bytes()[:size])
	if !peek {
		s.in.Next(size)
		s.dropPiece()
	}
	return size, 0
}

// receiverFor returns the socket that a datagram for an address goes to. The zero address stands for the target.
func (s *Socket) receiverFor(a Addr) (*Socket, syscall.Errno) {
	r := s.target
	if a != (Addr{}) {
		if _, errno := s.unixPathTo(a); errno != 0 {
			return nil, errno
		}
		r = s.receiverAt(nil, a)
	}
	switch {
	case r == nil:
		return nil, syscall.ENOTCONN
	case r.closed:
		s.setTarget(nil)
		return nil, syscall.ECONNREFUSED
	case r.target != nil && r.target != s:
		return nil, syscall.EPERM
	}
	return r, 0
}

// setTarget connects a datagram socket, or disconnects it if r is nil. It loses what its previous target has sent.
func (s *Socket) setTarget(r *Socket) {
	old := s.target
	s.target = r
	s.state, s.remote = unconnected, Addr{}
	if r != nil {
		s.state, s.remote = connected, r.Local
	}
	if old == nil || old == r || len(s.datagrams.queue) == 0 {
		return
	}
	s.dropDatagrams()
	if !old.closed && old.target == s {
		old.err = syscall.ECONNRESET
		old.wake()
	}
}

// refuses reports whether the socket's queue is too long for another datagram from a sender.
func (s *Socket) refuses(sender *Socket) bool {
	isExempt := s == sender || s.target == sender
	return !isExempt && len(s.datagrams.queue) > s.host.net.MaxQueue()
}

// awaitRoom has a sender woken when a queue gets shorter.
func (s *Socket) awaitRoom(sender *Socket) {
	if !slices.Contains(s.refused, sender) {
		s.refused = append(s.refused, sender)
	}
}

func (s *Socket) sendUnixDatagram(b []byte, to Addr) syscall.Errno {
	if len(b) > s.maxMessage() {
		return syscall.EMSGSIZE
	}
	s.refusedBy = nil
	r, errno := s.receiverFor(to)
	switch {
	case errno != 0:
		return errno
	case r.readShut && s.charged < s.option(syscall.SO_SNDBUF):
		return syscall.EPIPE
	case r.refuses(s):
		s.refusedBy = r
		r.awaitRoom(s)
		return syscall.EAGAIN
	case !s.charge(len(b)):
		return syscall.EAGAIN
	}
	q := s.host.net.queue
	q.Arrive(s.recordDatagram(r.host, b))
	r.queueDatagram(&datagram{Header: Header{From: s.Local}, data: bytes.Clone(b), sender: s})
	return 0
}

// targetIsFull reports whether a connected datagram socket has to wait for its target. If so, it is woken when that changes.
func (s *Socket) targetIsFull() bool {
	if s.target == nil || !s.target.refuses(s) {
		return false
	}
	s.target.awaitRoom(s)
	return true
}

// wakeRefused follows the removal of a datagram.
func (s *Socket) wakeRefused() {
	refused := s.refused
	s.refused = nil
	for _, sender := range refused {
		sender.Writable.Broadcast()
	}
}
