package sockets

import (
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"
)

// InUse reports whether binding a TCP socket to an IPv4 address fails with EADDRINUSE, with or without SO_REUSEADDR. That option
// allows binding despite the connections of an earlier listener only if that listener had it, too.
func InUse(addr netip.AddrPort, reuse bool) bool {
	// A child forked now would keep the address until its exec.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	s, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer unix.Close(s)
	if reuse {
		unix.SetsockoptInt(s, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
	}
	return unix.Bind(s, &unix.SockaddrInet4{Port: int(addr.Port()), Addr: addr.Addr().As4()}) == unix.EADDRINUSE
}

// bindLate leaves the choice of a source port to connect, which can share one between
// destinations. bind would use up a port for each connection until the end of its TIME_WAIT.
func bindLate(_, _ string, c syscall.RawConn) error {
	return c.Control(func(fd uintptr) { unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1) })
}
