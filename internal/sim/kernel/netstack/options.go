//go:build linux && (amd64 || arm64)

package netstack

import (
	"math"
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

// A rule says what the model knows of an option.
type rule struct {
	initial     int
	isFlag      bool // any value other than 0 is stored as 1
	least, most int  // the valid values, unless both are 0
}

var (
	anyNumber = rule{}
	flag      = rule{isFlag: true}
)

// defaultOf returns the value of an option that has not been set.
func (s *Socket) defaultOf(o Option) int {
	if o.Level == unix.SOL_SOCKET && (o.Name == unix.SO_SNDBUF || o.Name == unix.SO_RCVBUF) {
		if s.IsInternet() {
			return MaxBuffer
		}
		return DefaultBuffer
	}
	return rules[o].initial
}

// SetOption stores an option. SO_LINGER is in seconds, or -1 if it is off.
func (s *Socket) SetOption(o Option, value int) syscall.Errno {
	const minSend, minReceive = 2304, 1152 // before they are doubled: see socket(7)
	switch r := rules[o]; {
	case r.isFlag && value != 0:
		value = 1
	case r.least != r.most && (value < r.least || value > r.most):
		return syscall.EINVAL
	}
	if _, ok := s.property(o); ok {
		return syscall.ENOPROTOOPT
	}
	switch o {
	case Option{unix.SOL_SOCKET, unix.SO_SNDBUF}:
		value = 2 * min(max(value, minSend), MaxBuffer)
	case Option{unix.SOL_SOCKET, unix.SO_RCVBUF}:
		value = 2 * min(max(value, minReceive), MaxBuffer)
	case Option{unix.SOL_SOCKET, unix.SO_SNDBUFFORCE}:
		o.Name = unix.SO_SNDBUF
		value = 2 * max(value, minSend)
	case Option{unix.SOL_SOCKET, unix.SO_RCVBUFFORCE}:
		o.Name = unix.SO_RCVBUF
		value = 2 * max(value, minReceive)
	case class4, class6, hops4, hops6:
		s.datagrams.hasHeaderOptions = true
		fallthrough
	case Option{unix.IPPROTO_IP, syscall.IP_MULTICAST_TTL}, Option{unix.IPPROTO_IPV6, syscall.IPV6_MULTICAST_HOPS}:
		if value == -1 {
			value = s.defaultOf(o)
		}
	}
	if s.options == nil {
		s.options = make(map[Option]int)
	}
	s.options[o] = value
	s.growsBuffer = s.growsBuffer && o != Option{unix.SOL_SOCKET, unix.SO_SNDBUF}
	switch o {
	case Option{unix.IPPROTO_TCP, unix.TCP_KEEPIDLE}: // package net sets it after SO_KEEPALIVE
		s.host.net.queue.Cancel(s.probe)
	case Option{unix.SOL_SOCKET, unix.SO_SNDBUF}: // a writer may have room now
		s.Writable.Broadcast()
	case Option{unix.SOL_SOCKET, unix.SO_RCVBUF}:
		if s.peer != nil {
			s.peer.Writable.Broadcast()
		}
	}
	s.updateTimers()
	return 0
}

// property returns the value of an option that can only be read, and reports whether it is one.
func (s *Socket) property(o Option) (int, bool) {
	if o.Level != syscall.SOL_SOCKET {
		return 0, false
	}
	switch o.Name {
	case syscall.SO_ERROR:
		return int(s.err), true
	case syscall.SO_TYPE:
		return s.Type, true
	case syscall.SO_DOMAIN:
		return s.Family, true
	case syscall.SO_PROTOCOL:
		return s.Protocol(), true
	case syscall.SO_ACCEPTCONN:
		if s.state == listening {
			return 1, true
		}
		return 0, true
	}
	return 0, false
}

// Protocol returns IPPROTO_TCP, IPPROTO_UDP, or 0 for a Unix socket.
func (s *Socket) Protocol() int {
	switch {
	case s.isTCP():
		return syscall.IPPROTO_TCP
	case s.IsInternet():
		return syscall.IPPROTO_UDP
	}
	return 0
}

// Option returns an option. Reading SO_ERROR clears it.
func (s *Socket) Option(o Option) int {
	if o == (Option{syscall.SOL_SOCKET, syscall.SO_ERROR}) {
		return int(s.takeError())
	}
	if value, ok := s.property(o); ok {
		return value
	}
	if value, ok := s.options[o]; ok {
		return value
	}
	return s.defaultOf(o)
}

// Knows reports whether the result of Option is what Linux would return.
func (s *Socket) Knows(o Option) bool {
	_, isProperty := s.property(o)
	_, isSet := s.options[o]
	r, hasRule := rules[o]
	return isProperty || isSet || (hasRule && r.initial != unknown)
}

func (s *Socket) option(name int) int { return s.Option(Option{syscall.SOL_SOCKET, name}) }

func (s *Socket) tcpOption(name int) int { return s.Option(Option{syscall.IPPROTO_TCP, name}) }

func (s *Socket) isV6Only() bool { return s.Option(Option{unix.IPPROTO_IPV6, unix.IPV6_V6ONLY}) != 0 }

// Ignores reports whether an option is only stored, although on Linux it can change what a program sees. The option's value
// does not matter.
func (s *Socket) Ignores(o Option) bool {
	_, hasRule := rules[o]
	return !hasRule
}

// unknown is the initial value of an option for which Linux computes one.
const unknown = math.MinInt

var rules = map[Option]rule{
	// The model acts on these.
	{unix.SOL_SOCKET, unix.SO_BROADCAST}:        flag,
	{unix.SOL_SOCKET, unix.SO_KEEPALIVE}:        flag,
	{unix.SOL_SOCKET, unix.SO_LINGER}:           {initial: -1},
	{unix.SOL_SOCKET, unix.SO_RCVBUF}:           anyNumber,
	{unix.SOL_SOCKET, unix.SO_REUSEADDR}:        flag,
	{unix.SOL_SOCKET, unix.SO_REUSEPORT}:        flag,
	{unix.SOL_SOCKET, unix.SO_SNDBUF}:           anyNumber,
	{unix.SOL_SOCKET, unix.SO_RCVBUFFORCE}:      {initial: unknown},
	{unix.SOL_SOCKET, unix.SO_SNDBUFFORCE}:      {initial: unknown},
	{unix.IPPROTO_TCP, unix.TCP_KEEPCNT}:        {initial: 9, least: 1, most: 127},
	{unix.IPPROTO_TCP, unix.TCP_KEEPIDLE}:       {initial: 7200, least: 1, most: math.MaxInt16},
	{unix.IPPROTO_TCP, unix.TCP_KEEPINTVL}:      {initial: 75, least: 1, most: math.MaxInt16},
	{unix.IPPROTO_TCP, unix.TCP_SYNCNT}:         {initial: 6, least: 1, most: maxSynRetries},
	{unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT}:   {most: math.MaxInt32},
	{unix.IPPROTO_IP, unix.IP_PKTINFO}:          flag,
	{unix.IPPROTO_IP, unix.IP_RECVTOS}:          flag,
	{unix.IPPROTO_IP, unix.IP_RECVTTL}:          flag,
	{unix.IPPROTO_IP, unix.IP_TOS}:              anyNumber,
	{unix.IPPROTO_IP, unix.IP_TTL}:              {initial: defaultHops, least: -1, most: 255},
	{unix.IPPROTO_IPV6, unix.IPV6_RECVHOPLIMIT}: flag,
	{unix.IPPROTO_IPV6, unix.IPV6_RECVPKTINFO}:  flag,
	{unix.IPPROTO_IPV6, unix.IPV6_RECVTCLASS}:   flag,
	{unix.IPPROTO_IPV6, unix.IPV6_TCLASS}:       {least: -1, most: 255},
	{unix.IPPROTO_IPV6, unix.IPV6_UNICAST_HOPS}: {initial: defaultHops, least: -1, most: 255},
	{unix.IPPROTO_IPV6, unix.IPV6_V6ONLY}:       flag,

	// These affect only performance, or only addresses that the model does not have.
	{unix.SOL_SOCKET, unix.SO_BUSY_POLL}:        anyNumber,
	{unix.SOL_SOCKET, unix.SO_INCOMING_CPU}:     {initial: unknown},
	{unix.SOL_SOCKET, unix.SO_PRIORITY}:         anyNumber,
	{unix.IPPROTO_TCP, unix.TCP_FASTOPEN}:       anyNumber,
	{unix.IPPROTO_TCP, unix.TCP_MAXSEG}:         {initial: unknown},
	{unix.IPPROTO_TCP, unix.TCP_NODELAY}:        flag,
	{unix.IPPROTO_TCP, unix.TCP_QUICKACK}:       {initial: 1, isFlag: true},
	{unix.IPPROTO_IP, unix.IP_MTU_DISCOVER}:     {initial: unix.IP_PMTUDISC_WANT},
	{unix.IPPROTO_IPV6, unix.IPV6_DONTFRAG}:     flag,
	{unix.IPPROTO_IPV6, unix.IPV6_MTU_DISCOVER}: {initial: unix.IPV6_PMTUDISC_WANT},

	// These affect only multicast, which is denied when a program joins a group or sends to one.
	{unix.IPPROTO_IP, syscall.IP_MULTICAST_LOOP}:     {initial: 1, isFlag: true},
	{unix.IPPROTO_IP, syscall.IP_MULTICAST_TTL}:      {initial: 1, least: -1, most: 255},
	{unix.IPPROTO_IPV6, syscall.IPV6_MULTICAST_HOPS}: {initial: 1, least: -1, most: 255},
	{unix.IPPROTO_IPV6, syscall.IPV6_MULTICAST_IF}:   anyNumber,
	{unix.IPPROTO_IPV6, syscall.IPV6_MULTICAST_LOOP}: {initial: 1, least: 0, most: 1},
}
