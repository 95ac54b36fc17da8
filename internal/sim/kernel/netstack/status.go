//go:build linux && (amd64 || arm64)

package netstack

import "syscall"

// This file describes a socket to ioctl(2) and to /proc.

// A State is a state of TCP, with the number that Linux gives it. Linux uses these for other sockets too.
type State int

// The states that an open socket can be in.
const (
	Established State = 1
	SynSent     State = 2
	FinWait2    State = 5
	Closed      State = 7
	CloseWait   State = 8
	Listening   State = 10
)

// State returns the state of the socket, as if all its segments had been acknowledged.
func (s *Socket) State() State {
	switch {
	case s.state == listening:
		return Listening
	case s.state == connecting:
		return SynSent
	case !s.isConnected():
		return Closed
	case s.isTCP() && s.eof:
		return CloseWait
	case s.isTCP() && s.writeShut:
		return FinWait2
	}
	return Established
}

// Remote returns the address that the socket has connected to, or is connecting to.
func (s *Socket) Remote() Addr { return s.remote }

// Drops returns how many datagrams have found the socket's buffer full.
func (s *Socket) Drops() int { return s.datagrams.drops }

// Queued returns all bytes that wait to be read, or the connections that wait to be accepted.
func (s *Socket) Queued() int {
	return s.in.Len() + len(s.backlog) + s.datagrams.used - len(s.datagrams.queue)*datagramOverhead
}

// InputQueue is SIOCINQ.
func (s *Socket) InputQueue() (int, syscall.Errno) {
	if s.state == listening {
		return 0, syscall.EINVAL
	}
	return s.Unread(), 0
}

// OutputQueue is SIOCOUTQ: what TCP has not had acknowledged, or the memory of what a Unix socket's peers have not read.
func (s *Socket) OutputQueue() (int, syscall.Errno) {
	switch {
	case !s.isTCP():
		return s.charged, 0
	case s.state == listening:
		return 0, syscall.EINVAL
	case s.state == ended:
		s.host.net.Denied(s.host, "SIOCOUTQ after a reset")
		return 0, 0
	case s.state != connected:
		return 0, 0
	}
	return s.inFlight + max(s.peer.in.Len()-s.peer.receiveCapacity(), 0), 0
}
