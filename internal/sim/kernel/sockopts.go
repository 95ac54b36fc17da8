//go:build linux && (amd64 || arm64)

package kernel

import (
	"bytes"
	"syscall"

	"github.com/distkit/dist/internal/sim/kernel/netstack"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file has the calls on the options of sockets.

func option(level, name int) netstack.Option { return netstack.Option{Level: level, Name: name} }

var linger = option(unix.SOL_SOCKET, unix.SO_LINGER)

// isOffload reports whether an option splits or merges datagrams. Linux has these since 4.18 and 5.0, so libraries probe them.
func isOffload(o netstack.Option) bool {
	return o.Level == unix.IPPROTO_UDP && (o.Name == unix.UDP_SEGMENT || o.Name == unix.UDP_GRO)
}

// joinsGroup reports whether an option has a socket receive what is sent to a multicast address.
func joinsGroup(o netstack.Option) bool {
	switch o {
	case option(unix.IPPROTO_IP, unix.IP_ADD_MEMBERSHIP), option(unix.IPPROTO_IP, unix.MCAST_JOIN_GROUP),
		option(unix.IPPROTO_IPV6, unix.IPV6_JOIN_GROUP), option(unix.IPPROTO_IPV6, unix.MCAST_JOIN_GROUP):
		return true
	}
	return false
}

// hasLevel reports whether the socket has the protocol that an option belongs to.
func (t target) hasLevel(o netstack.Option) bool {
	switch o.Level {
	case unix.SOL_SOCKET:
		return true
	case unix.IPPROTO_IP:
		return t.socket.IsInternet()
	case unix.IPPROTO_IPV6:
		return t.socket.Family == unix.AF_INET6
	}
	return o.Level == t.socket.Protocol()
}

// setsockopt stores any option that is an integer. Most only tune what is not simulated.
func setsockopt(t target, a Args) (int, syscall.Errno) {
	o := option(a[1].int(), a[2].int())
	var value int
	switch size := a[4].int(); {
	case !t.hasLevel(o) && t.socket.IsInternet():
		return 0, unix.ENOPROTOOPT
	case !t.hasLevel(o):
		return 0, unix.EOPNOTSUPP
	case isOffload(o):
		t.process.denyOption(o)
		return 0, unix.ENOPROTOOPT
	case o == option(unix.IPPROTO_IPV6, unix.IPV6_V6ONLY) && t.socket.Local.IP.Port() != 0:
		return 0, unix.EINVAL
	case o == option(unix.SOL_SOCKET, unix.SO_BINDTODEVICE):
		name, _, _ := bytes.Cut(array[byte](a[3], a[4]), []byte{0})
		return 0, t.bindToDevice(string(name))
	case joinsGroup(o): // no interface has multicast, and libraries that discover their peers do without
		t.process.deny("joining a multicast group")
		return 0, unix.ENODEV
	case o == option(unix.IPPROTO_IP, syscall.IP_MULTICAST_IF): // it is a struct, which package net sets before it joins a group
		return 0, 0
	case o == option(unix.IPPROTO_TCP, unix.TCP_CONGESTION): // the name of an algorithm
		return 0, 0
	case o == linger && at[unix.Linger](a[3]).Onoff == 0:
		value = -1
	case o == linger:
		value = int(at[unix.Linger](a[3]).Linger)
	case size == 4:
		value = int(*at[int32](a[3]))
	case size == 1 && o.Level == unix.IPPROTO_IP:
		value = int(*at[byte](a[3]))
	default:
		return 0, Unsupported
	}
	errno := t.socket.SetOption(o, value)
	if errno == 0 && t.socket.Ignores(o) {
		t.process.denyOption(o)
	}
	return 0, errno
}

// bindToDevice has nothing to restrict, because there is one interface.
func (t target) bindToDevice(name string) syscall.Errno {
	if name != "" && name != "lo" {
		t.process.deny("the interface " + name)
		return unix.ENODEV
	}
	return 0
}

func getsockopt(t target, a Args) (int, syscall.Errno) {
	switch o := option(a[1].int(), a[2].int()); {
	case !t.hasLevel(o) && t.socket.Family == unix.AF_INET6:
		return 0, unix.ENOPROTOOPT
	case !t.hasLevel(o):
		return 0, unix.EOPNOTSUPP
	case o == linger:
		seconds := int32(t.socket.Option(o))
		*at[unix.Linger](a[3]) = unix.Linger{Onoff: min(seconds+1, 1), Linger: max(seconds, 0)}
	case *at[uint32](a[4]) == 4 && t.socket.Knows(o):
		*at[int32](a[3]) = int32(t.socket.Option(o))
	default: // mostly statistics, which libraries probe
		t.process.denyOption(o)
		return 0, unix.ENOPROTOOPT
	}
	return 0, 0
}
