//go:build linux && (amd64 || arm64)

package kernel

import (
	"syscall"
	"unsafe"

	"github.com/distkit/dist/internal/sim/kernel/netstack"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file has the calls that send and receive on sockets.

// send sends with a header, or to the peer if that is nil. A blocking socket sends all of b.
func (t target) send(b []byte, h *netstack.Header, flags int) (sent int, errno syscall.Errno) {
	protocol := t.socket.Protocol()
	supported := unix.MSG_DONTWAIT | unix.MSG_NOSIGNAL | unix.MSG_EOR
	if protocol != unix.IPPROTO_UDP { // it would join datagrams
		supported |= unix.MSG_MORE
	}
	if flags&^supported != 0 {
		return 0, Unsupported
	}
	if errno := t.useSocket(); errno != 0 {
		return 0, errno
	}
	if hasLatency := protocol == unix.IPPROTO_TCP && !t.socket.IsLoopback() || t.isChannel; !hasLatency { // or it has to wait in the end
		defer t.process.spin()
	}
	for {
		n, errno := t.socket.Send(b[sent:], h)
		switch {
		case errno == 0:
			if sent += n; sent == len(b) {
				return sent, 0
			}
		case t.retries(errno, flags, &t.socket.Writable):
		case sent > 0:
			return sent, 0
		default:
			if peer := t.socket.Remote(); errno == syscall.ENETUNREACH && peer.IP.IsValid() && (h == nil || h.To == peer) { // connect has not denied it
				t.noteDestination(peer)
			}
			if errno == unix.EPIPE && t.socket.Type == unix.SOCK_STREAM && flags&unix.MSG_NOSIGNAL == 0 {
				t.process.breakPipe()
			}
			return 0, errno
		}
	}
}

// sendWith is like send, for a struct sockaddr and control messages. Either may be empty.
func (t target) sendWith(b, sockaddr, control []byte, flags int) (_ int, errno syscall.Errno) {
	s := t.socket
	if len(control) > 0 && !s.IsInternet() { // descriptors or credentials
		return 0, Unsupported
	}
	var to netstack.Addr
	switch peer, peerErrno := s.Peer(); {
	case len(sockaddr) > 0 && s.Type == unix.SOCK_DGRAM:
		if to, errno = t.decodeAddr(sockaddr, false); errno != 0 {
			return 0, errno
		}
		t.noteDestination(to)
		if s.IsInternet() && to.IP.Port() == 0 {
			return 0, unix.EINVAL
		}
	case s.IsInternet():
		to = peer
	case len(sockaddr) == 0, s.Type == unix.SOCK_SEQPACKET:
	case peerErrno == 0:
		return 0, unix.EISCONN
	default:
		return 0, unix.EOPNOTSUPP
	}
	h := s.HeaderTo(to)
	if errno := decodeControl(control, &h); errno != 0 {
		return 0, errno
	}
	return t.send(b, &h, flags)
}

// receive returns the whole size of a message, even if b is shorter. Only a datagram has a header.
func (t target) receive(b []byte, flags int) (int, *netstack.Header, syscall.Errno) {
	isStream := t.socket.Type == unix.SOCK_STREAM
	supported := unix.MSG_DONTWAIT | unix.MSG_PEEK | unix.MSG_CMSG_CLOEXEC | unix.MSG_WAITALL | unix.MSG_NOSIGNAL
	if !isStream {
		supported |= unix.MSG_TRUNC
	}
	peek := flags&unix.MSG_PEEK != 0
	waitsForAll := isStream && flags&unix.MSG_WAITALL != 0
	if flags&^supported != 0 || (waitsForAll && peek) {
		return 0, nil, Unsupported
	}
	if errno := t.useSocket(); errno != 0 {
		return 0, nil, errno
	}
	t.knowsInput = t.knowsInput || peek
	n, h, errno := t.receiveSome(b, flags)
	for waitsForAll && errno == 0 && n < len(b) && t.awaitMore(flags) {
		more, _, _ := t.receiveSome(b[n:], flags)
		n += more
	}
	return n, h, errno
}

func (t target) receiveSome(b []byte, flags int) (int, *netstack.Header, syscall.Errno) {
	for {
		n, h, errno := t.socket.Receive(t.shortened(b), flags&unix.MSG_PEEK != 0)
		if errno == unix.EAGAIN && t.blocks(flags) && t.socket.IsReadShut() {
			return 0, nil, 0
		}
		if !t.retries(errno, flags, &t.socket.Readable) {
			return n, h, errno
		}
	}
}

// awaitMore reports whether a stream has more data, after waiting if it may. It leaves an error for the next call.
func (t target) awaitMore(flags int) bool {
	for !t.socket.CanRead() && t.retries(unix.EAGAIN, flags, &t.socket.Readable) {
	}
	return t.socket.Unread() > 0
}

// receivedSize returns the result of a call that has received something of a size into b.
func receivedSize(size int, b []byte, flags int) int {
	if flags&unix.MSG_TRUNC != 0 {
		return size
	}
	return min(size, len(b))
}

func sendto(t target, a Args) (int, syscall.Errno) {
	return t.sendWith(array[byte](a[1], a[2]), array[byte](a[4], a[5]), nil, a[3].int())
}

func recvfrom(t target, a Args) (int, syscall.Errno) {
	b := array[byte](a[1], a[2])
	n, h, errno := t.receive(b, a[3].int())
	if errno == 0 {
		t.encodeSender(n, h, at[byte](a[4]), at[uint32](a[5]))
	}
	return receivedSize(n, b, a[3].int()), errno
}

func sendmsg(t target, a Args) (int, syscall.Errno) {
	return t.sendMessage(at[unix.Msghdr](a[1]), a[2].int())
}

func recvmsg(t target, a Args) (int, syscall.Errno) {
	return t.receiveMessage(at[unix.Msghdr](a[1]), a[2].int())
}

// contiguous is like gather, but does not copy a single vector.
func contiguous(vectors []unix.Iovec) []byte {
	if len(vectors) == 1 {
		return unsafe.Slice(vectors[0].Base, vectors[0].Len)
	}
	return gather(vectors)
}

func (t target) sendMessage(m *unix.Msghdr, flags int) (int, syscall.Errno) {
	b := contiguous(unsafe.Slice(m.Iov, m.Iovlen))
	return t.sendWith(b, unsafe.Slice(m.Name, m.Namelen), unsafe.Slice(m.Control, m.Controllen), flags)
}

func (t target) receiveMessage(m *unix.Msghdr, flags int) (int, syscall.Errno) {
	vectors := unsafe.Slice(m.Iov, m.Iovlen)
	b := contiguous(vectors)
	n, h, errno := t.receive(b, flags)
	if errno != 0 {
		return 0, errno
	}
	m.Flags = 0
	if n > len(b) {
		m.Flags = unix.MSG_TRUNC
	}
	scatter(vectors, b[:min(n, len(b))])
	t.encodeSender(n, h, m.Name, &m.Namelen)
	encodeControl(t.socket, h, m)
	return receivedSize(n, b, flags), 0
}

// An mmsghdr is one message of a batch.
type mmsghdr struct {
	unix.Msghdr
	size uint32
}

// batch transfers the messages that a call has as its second and third arguments, and returns their number. Only the first can
// make the call fail.
func (t target) batch(a Args, transfer func(*unix.Msghdr) (int, syscall.Errno)) (int, syscall.Errno) {
	messages := array[mmsghdr](a[1], a[2])
	for i := range messages {
		if i > 0 && t.socket.Events()&unix.POLLERR != 0 { // leave the error for the next call
			return i, 0
		}
		switch n, errno := transfer(&messages[i].Msghdr); {
		case errno == 0:
			messages[i].size = uint32(n)
		case i == 0, errno == Unsupported:
			return 0, errno
		default:
			return i, 0
		}
	}
	return len(messages), 0
}

func sendmmsg(t target, a Args) (int, syscall.Errno) {
	flags := a[3].int()
	return t.batch(a, func(m *unix.Msghdr) (int, syscall.Errno) { return t.sendMessage(m, flags) })
}

func recvmmsg(t target, a Args) (int, syscall.Errno) {
	if hasTimeout := !a[4].isNil(); hasTimeout {
		return 0, Unsupported
	}
	flags := a[3].int()
	return t.batch(a, func(m *unix.Msghdr) (int, syscall.Errno) {
		n, errno := t.receiveMessage(m, flags&^unix.MSG_WAITFORONE)
		if flags&unix.MSG_WAITFORONE != 0 {
			flags |= unix.MSG_DONTWAIT
		}
		return n, errno
	})
}
