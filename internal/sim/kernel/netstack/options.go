//go:build linux && (amd64 || arm64)

package netstack

import (
	"syscall"

	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file has the options of sockets.

// An Option names a setting of setsockopt(2).
type Option struct{ Level, Name int }

// The options for the fields of a Header.
var (
	class4 = Option{unix.IPPROTO_IP, unix.IP_TOS}
	class6 = Option{unix.IPPROTO_IPV6, unix.IPV6_TCLASS}
	hops4  = Option{unix.IPPROTO_IP, unix.IP_TTL}
	hops6  = Option{unix.IPPROTO_IPV6, unix.IPV6_UNICAST_HOPS}
)

const defaultHops = 64

// defaultOf returns the value of an option that has not been set.
func defaultOf(o Option) int {
	switch o {
	case Option{unix.SOL_SOCKET, unix.SO_SNDBUF}, Option{unix.SOL_SOCKET, unix.SO_RCVBUF}:
		return bufferSize
	case Option{unix.SOL_SOCKET, unix.SO_LINGER}:
		return -1
	case Option{unix.IPPROTO_TCP, unix.TCP_KEEPIDLE}:
		return 7200
	case Option{unix.IPPROTO_TCP, unix.TCP_KEEPINTVL}:
		return 75
	case Option{unix.IPPROTO_TCP, unix.TCP_KEEPCNT}:
		return 9
	case Option{unix.IPPROTO_TCP, unix.TCP_SYNCNT}:
		return 6 // tcp_syn_retries
	case hops4, hops6:
		return defaultHops
	}
	return 0
}

// SetOption stores an option. SO_LINGER is in seconds, or -1 if it is off.
func (s *Socket) SetOption(o Option, value int) {
	if s.options == nil {
		s.options = make(map[Option]int)
	}
	const minBuffer = 2048
	switch o {
	case Option{unix.SOL_SOCKET, unix.SO_SNDBUF}, Option{unix.SOL_SOCKET, unix.SO_RCVBUF}: // see socket(7)
		value = 2 * min(max(value, minBuffer), bufferSize)
	case Option{unix.SOL_SOCKET, unix.SO_SNDBUFFORCE}:
		o.Name = unix.SO_SNDBUF
		value = 2 * max(value, minBuffer)
	case Option{unix.SOL_SOCKET, unix.SO_RCVBUFFORCE}:
		o.Name = unix.SO_RCVBUF
		value = 2 * max(value, minBuffer)
	case class4, class6, hops4, hops6:
		s.datagrams.hasHeaderOptions = true
		if value == -1 {
			value = defaultOf(o)
		}
	}
	s.options[o] = value
	if o == (Option{syscall.IPPROTO_TCP, syscall.TCP_KEEPIDLE}) { // package net sets it after SO_KEEPALIVE
		s.host.net.queue.Cancel(s.probe)
	}
	s.updateTimers()
}

// Option returns an option. Reading SO_ERROR clears it.
func (s *Socket) Option(o Option) int {
	if o.Level == syscall.SOL_SOCKET {
		switch {
		case o.Name == syscall.SO_ERROR:
			return int(s.takeError())
		case o.Name == syscall.SO_TYPE:
			return s.Type
		case o.Name == syscall.SO_DOMAIN:
			return s.Family
		case o.Name == syscall.SO_PROTOCOL && s.IsInternet():
			if s.Type == syscall.SOCK_STREAM {
				return syscall.IPPROTO_TCP
			}
			return syscall.IPPROTO_UDP
		case o.Name == syscall.SO_ACCEPTCONN && s.state == listening:
			return 1
		}
	}
	if value, ok := s.options[o]; ok {
		return value
	}
	return defaultOf(o)
}

func (s *Socket) option(name int) int { return s.Option(Option{syscall.SOL_SOCKET, name}) }

func (s *Socket) tcpOption(name int) int { return s.Option(Option{syscall.IPPROTO_TCP, name}) }

func (s *Socket) isV6Only() bool { return s.Option(Option{unix.IPPROTO_IPV6, unix.IPV6_V6ONLY}) != 0 }

// Ignores reports whether an option is only stored, although on Linux it can change what a program sees. The option's value
// does not matter.
func (s *Socket) Ignores(o Option) bool { return !modeled[o] && !tuning[o] }

// modeled has the options that the model acts on.
var modeled = map[Option]bool{
	{unix.SOL_SOCKET, unix.SO_KEEPALIVE}:        true,
	{unix.SOL_SOCKET, unix.SO_LINGER}:           true,
	{unix.SOL_SOCKET, unix.SO_RCVBUF}:           true,
	{unix.SOL_SOCKET, unix.SO_REUSEADDR}:        true,
	{unix.SOL_SOCKET, unix.SO_REUSEPORT}:        true,
	{unix.SOL_SOCKET, unix.SO_SNDBUF}:           true,
	{unix.SOL_SOCKET, unix.SO_RCVBUFFORCE}:      true,
	{unix.SOL_SOCKET, unix.SO_SNDBUFFORCE}:      true,
	{unix.IPPROTO_TCP, unix.TCP_KEEPCNT}:        true,
	{unix.IPPROTO_TCP, unix.TCP_KEEPIDLE}:       true,
	{unix.IPPROTO_TCP, unix.TCP_KEEPINTVL}:      true,
	{unix.IPPROTO_TCP, unix.TCP_SYNCNT}:         true,
	{unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT}:   true,
	{unix.IPPROTO_IP, unix.IP_PKTINFO}:          true,
	{unix.IPPROTO_IP, unix.IP_RECVTOS}:          true,
	{unix.IPPROTO_IP, unix.IP_RECVTTL}:          true,
	{unix.IPPROTO_IP, unix.IP_TOS}:              true,
	{unix.IPPROTO_IP, unix.IP_TTL}:              true,
	{unix.IPPROTO_IPV6, unix.IPV6_RECVHOPLIMIT}: true,
	{unix.IPPROTO_IPV6, unix.IPV6_RECVPKTINFO}:  true,
	{unix.IPPROTO_IPV6, unix.IPV6_RECVTCLASS}:   true,
	{unix.IPPROTO_IPV6, unix.IPV6_TCLASS}:       true,
	{unix.IPPROTO_IPV6, unix.IPV6_UNICAST_HOPS}: true,
	{unix.IPPROTO_IPV6, unix.IPV6_V6ONLY}:       true,
}

// tuning has the options that affect only performance, or only addresses that the model does not have.
var tuning = map[Option]bool{
	{unix.SOL_SOCKET, unix.SO_BROADCAST}:        true,
	{unix.SOL_SOCKET, unix.SO_BUSY_POLL}:        true,
	{unix.SOL_SOCKET, unix.SO_INCOMING_CPU}:     true,
	{unix.SOL_SOCKET, unix.SO_PRIORITY}:         true,
	{unix.IPPROTO_TCP, unix.TCP_FASTOPEN}:       true,
	{unix.IPPROTO_TCP, unix.TCP_MAXSEG}:         true,
	{unix.IPPROTO_TCP, unix.TCP_NODELAY}:        true,
	{unix.IPPROTO_TCP, unix.TCP_QUICKACK}:       true,
	{unix.IPPROTO_IP, unix.IP_MTU_DISCOVER}:     true,
	{unix.IPPROTO_IPV6, unix.IPV6_DONTFRAG}:     true,
	{unix.IPPROTO_IPV6, unix.IPV6_MTU_DISCOVER}: true,
}
