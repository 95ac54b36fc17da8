//go:build linux && (amd64 || arm64)

package netstack

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// This file has the options of sockets.

// An Option names a setting of setsockopt(2).
type Option struct{ Level, Name int }

// defaults has the options that are not 0 at first.
var defaults = map[Option]int{
	{syscall.SOL_SOCKET, syscall.SO_SNDBUF}:      bufferSize,
	{syscall.SOL_SOCKET, syscall.SO_RCVBUF}:      bufferSize,
	{syscall.SOL_SOCKET, syscall.SO_LINGER}:      -1,
	{syscall.IPPROTO_TCP, syscall.TCP_KEEPIDLE}:  7200,
	{syscall.IPPROTO_TCP, syscall.TCP_KEEPINTVL}: 75,
	{syscall.IPPROTO_TCP, syscall.TCP_KEEPCNT}:   9,
	{syscall.IPPROTO_TCP, syscall.TCP_SYNCNT}:    6, // tcp_syn_retries
}

// SetOption stores an option. SO_LINGER is in seconds, or -1 if it is off.
func (s *Socket) SetOption(o Option, value int) {
	if s.options == nil {
		s.options = make(map[Option]int)
	}
	if defaults[o] == bufferSize { // see socket(7)
		value = 2 * min(max(value, 2048), bufferSize)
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
		case o.Name == syscall.SO_ACCEPTCONN && s.state == listening:
			return 1
		}
	}
	if value, ok := s.options[o]; ok {
		return value
	}
	return defaults[o]
}

func (s *Socket) option(name int) int { return s.Option(Option{syscall.SOL_SOCKET, name}) }

func (s *Socket) tcpOption(name int) int { return s.Option(Option{syscall.IPPROTO_TCP, name}) }

// Ignores reports whether an option is only stored, although on Linux it can change what a program sees. The option's value
// does not matter.
func (s *Socket) Ignores(o Option) bool { return !modeled[o] && !tuning[o] }

// modeled has the options that the model acts on.
var modeled = map[Option]bool{
	{unix.SOL_SOCKET, unix.SO_KEEPALIVE}:      true,
	{unix.SOL_SOCKET, unix.SO_LINGER}:         true,
	{unix.SOL_SOCKET, unix.SO_RCVBUF}:         true,
	{unix.SOL_SOCKET, unix.SO_REUSEADDR}:      true,
	{unix.SOL_SOCKET, unix.SO_REUSEPORT}:      true,
	{unix.SOL_SOCKET, unix.SO_SNDBUF}:         true,
	{unix.IPPROTO_TCP, unix.TCP_KEEPCNT}:      true,
	{unix.IPPROTO_TCP, unix.TCP_KEEPIDLE}:     true,
	{unix.IPPROTO_TCP, unix.TCP_KEEPINTVL}:    true,
	{unix.IPPROTO_TCP, unix.TCP_SYNCNT}:       true,
	{unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT}: true,
}

// tuning has the options that affect only performance, or only addresses that the model does not have.
var tuning = map[Option]bool{
	{unix.SOL_SOCKET, unix.SO_BROADCAST}:    true,
	{unix.SOL_SOCKET, unix.SO_BUSY_POLL}:    true,
	{unix.SOL_SOCKET, unix.SO_INCOMING_CPU}: true,
	{unix.SOL_SOCKET, unix.SO_PRIORITY}:     true,
	{unix.IPPROTO_TCP, unix.TCP_CONGESTION}: true,
	{unix.IPPROTO_TCP, unix.TCP_FASTOPEN}:   true,
	{unix.IPPROTO_TCP, unix.TCP_MAXSEG}:     true,
	{unix.IPPROTO_TCP, unix.TCP_NODELAY}:    true,
	{unix.IPPROTO_TCP, unix.TCP_QUICKACK}:   true,
	{unix.IPPROTO_IP, unix.IP_TOS}:          true,
	{unix.IPPROTO_IP, unix.IP_TTL}:          true,
	{unix.IPPROTO_IPV6, unix.IPV6_V6ONLY}:   true,
}
