//go:build linux && (amd64 || arm64)

package netstack

import (
	"syscall"
	"time"

	"github.com/distkit/dist/internal/sim/kernel/sched"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file ends the dials and connections that make no progress. Retransmissions are not simulated, only the time at which
// Linux gives up on them.

// See tcp_syn_retries, tcp_retries2 and TCP_SYNCNT in tcp(7). RTO is the retransmission timeout, which doubles at each retry.
const (
	initialRTO    = time.Second // of a SYN
	minRTO        = 200 * time.Millisecond
	maxRTO        = 120 * time.Second
	dataRetries   = 15 // 924.6 s
	maxSynRetries = 127
)

// A stall is a period in which the peer acknowledges nothing of what a socket has to send.
type stall struct {
	since, deadline time.Duration
	timeout         *sched.Event // pending while the stall lasts
}

// backoff returns the time from the first transmission until the last retry has gone unanswered.
func backoff(rto time.Duration, retries int) (total time.Duration) {
	for range retries + 1 {
		total += rto
		rto = min(2*rto, maxRTO)
	}
	return total
}

func (s *Socket) isSevered() bool { return s.link.Severed || s.peer.link.Severed }

// losesPackets reports whether a segment or its acknowledgment would be lost. A cut only delays them, because the manual
// promises that connections survive it.
func (s *Socket) losesPackets() bool { return s.isSevered() || s.link.lacksPower() }

// hasZeroWindow reports whether data waits for room in the peer's buffer.
func (s *Socket) hasZeroWindow() bool {
	unread := s.peer.in.Len()
	return s.peer.state == connected && unread > 0 && unread > s.peer.receiveCapacity()
}

func (s *Socket) awaitsAck() bool {
	inTransit := len(s.out) > 0 || s.peer.owesAck
	return s.state == connecting || inTransit || s.hasZeroWindow()
}

// userTimeout returns TCP_USER_TIMEOUT, or 0 if it is off.
func (s *Socket) userTimeout() time.Duration {
	return time.Duration(s.tcpOption(unix.TCP_USER_TIMEOUT)) * time.Millisecond
}

func (s *Socket) isStalled() bool {
	switch {
	case s.state != connecting && s.state != connected:
		return false
	case s.closed: // it never gives up, so that its peer hears of the close after a heal
		return false
	case s.losesPackets():
		return s.awaitsAck()
	}
	return s.hasZeroWindow() && s.userTimeout() > 0 // otherwise a peer that answers may take forever
}

// stallLimit returns how long a stall may last. TCP_USER_TIMEOUT replaces the limit for data, but can only shorten a dial.
func (s *Socket) stallLimit() time.Duration {
	user := s.userTimeout()
	if s.state == connecting {
		limit := backoff(initialRTO, s.tcpOption(syscall.TCP_SYNCNT))
		if user > 0 {
			return min(limit, user)
		}
		return limit
	}
	if user > 0 {
		return user
	}
	return backoff(minRTO, dataRetries)
}

// updateTimers follows any change of a connection, its options or its links. A healthy connection has no timers.
func (s *Socket) updateTimers() {
	if s.conn != nil && !s.isUnixStream() {
		s.watchProgress()
		s.watchPeer()
	}
}

func (s *Socket) watchProgress() {
	q := s.host.net.queue
	if !s.isStalled() {
		q.Cancel(s.stall.timeout)
		return
	}
	isNew := !s.stall.timeout.Pending()
	if isNew {
		s.stall.since = q.Now()
	}
	deadline := max(s.stall.since+s.stallLimit(), q.Now())
	if isNew || deadline != s.stall.deadline {
		q.Cancel(s.stall.timeout)
		s.stall.deadline = deadline
		s.stall.timeout = q.At(deadline, s.giveUp)
	}
}

// windowOpened follows a read of the peer, which counts as progress if the socket can hear of it.
func (s *Socket) windowOpened() {
	if !s.stall.timeout.Pending() {
		return
	}
	if !s.losesPackets() {
		s.stall.since = s.host.net.queue.Now()
	}
	s.updateTimers()
}

func (s *Socket) giveUp() {
	if !s.isStalled() {
		return
	}
	s.timeOut()
	if !s.losesPackets() { // Linux sends this RST later, when the peer reads and so announces a window
		s.abort()
	}
}

// timeOut ends the connection at this end, and credits the fault that has caused that.
func (s *Socket) timeOut() {
	if s.isSevered() {
		s.link.hit(Held, s.conn)
		s.peer.link.hit(Held, s.conn)
	}
	s.vanish(syscall.ETIMEDOUT)
}
