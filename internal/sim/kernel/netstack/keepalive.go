//go:build linux && (amd64 || arm64)

package netstack

import (
	"syscall"
	"time"

	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// This file has half-open connections, and the keep-alives that find them. Probes that would be answered are not simulated.

type keepAlive struct {
	vanished   bool          // this end has forgotten the connection without a word
	heard      time.Duration // when the last segment arrived
	unanswered int           // probes
	probe      *sched.Event
}

// vanish ends the connection at this end only.
func (s *Socket) vanish(errno syscall.Errno) {
	s.vanished = true
	s.dropUnaccepted()
	s.end(errno)
	switch {
	case s.peer.state == embryonic:
		s.peer.end(0)
	case s.peer.state == connecting, s.owesAck: // it would retransmit
		s.abort()
	default:
		s.peer.updateTimers()
	}
}

func (s *Socket) hasKeepAlives() bool {
	isOpen := s.conn != nil && s.state == connected && !s.closed
	return isOpen && s.option(syscall.SO_KEEPALIVE) != 0
}

// sendsProbes reports whether keep-alives are active. They are not while there is something to retransmit: see
// tcp_keepalive_timer in Linux.
func (s *Socket) sendsProbes() bool { return s.hasKeepAlives() && !s.awaitsAck() }

func (s *Socket) seconds(option int) time.Duration {
	return time.Duration(s.tcpOption(option)) * time.Second
}

// watchPeer schedules the next probe, if that may fail.
func (s *Socket) watchPeer() {
	mayFail := s.peer.vanished || s.losesPackets()
	if mayFail && !s.probe.Pending() && s.sendsProbes() {
		q := s.host.net.queue
		idle := s.seconds(syscall.TCP_KEEPIDLE)
		s.unanswered = 0
		s.probe = q.At(q.Now()+idle-(q.Now()-s.heard)%idle, s.sendProbe)
	}
}

func (s *Socket) sendProbe() {
	q := s.host.net.queue
	switch {
	case !s.sendsProbes():
	case q.Now()-s.heard < s.seconds(syscall.TCP_KEEPIDLE): // the other direction still works
		s.watchPeer()
	case s.losesPackets() && s.isOutOfProbes():
		s.timeOut()
		if !s.link.Cut && !s.link.lacksPower() { // tcp_keepalive_timer sends one RST
			s.abort()
		}
	case s.losesPackets():
		s.unanswered++
		s.probe = q.At(q.Now()+s.seconds(syscall.TCP_KEEPINTVL), s.sendProbe)
	case s.peer.vanished:
		s.peer.abort()
	}
}

// isOutOfProbes reports whether to give up instead of sending a probe. TCP_USER_TIMEOUT overrides TCP_KEEPCNT: see tcp(7).
func (s *Socket) isOutOfProbes() bool {
	if s.userTimeout() == 0 {
		return s.unanswered >= s.tcpOption(syscall.TCP_KEEPCNT)
	}
	silence := s.seconds(syscall.TCP_KEEPIDLE) + time.Duration(s.unanswered)*s.seconds(syscall.TCP_KEEPINTVL)
	return s.unanswered > 0 && silence >= s.userTimeout()
}

// IsHalfOpen reports whether one end still has a connection that the other has forgotten.
func (c *Conn) IsHalfOpen() bool {
	survives := func(s *Socket) bool { return s.peer.vanished && !s.isFinished() }
	return survives(c.ends[0]) || survives(c.ends[1])
}

// ExpireKeepAlives lets the survivor of a half-open connection send its next probe now, if it has keep-alives.
// A host without power answers as soon as it is back.
func (c *Conn) ExpireKeepAlives() {
	for _, s := range c.ends {
		if s.peer.vanished && s.hasKeepAlives() {
			s.peer.abort()
		}
	}
}
