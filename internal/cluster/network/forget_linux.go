package network

import (
	"errors"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/simulated"
	"github.com/distkit/dist/internal/sys/sockets"
)

// forget removes the kernel's leftover connections to a listener that has closed. They stay in TIME_WAIT for a minute, and keep a
// program that does not set SO_REUSEADDR from binding the address. The peer's address is free again, so forget dials from it. The
// kernel treats the SYN as a late segment and answers with an ACK. The new socket knows no such connection and answers with a
// reset, which ends the TIME_WAIT state, unless net.ipv4.tcp_rfc1337 is set. (RFC 1337, TIME-WAIT assassination.)
//
// Connections whose peer has not closed its end yet remain. Behind a cut the peer never will, so forget waits for such
// connections only if the last listener did not set SO_REUSEADDR.
func forget(addr netip.AddrPort) {
	if simulated.On || !sockets.InUse(addr, false) {
		return
	}
	diag, err := sockets.Open()
	if err != nil {
		return
	}
	defer diag.Close()
	// Packets may take a moment, on loopback too. A FIN is even dropped if its socket is entering
	// FIN_WAIT2 or TIME_WAIT on another processor, and is retransmitted only after 200 ms.
	for pause := time.Millisecond; pause < 2*time.Second; pause *= 2 {
		past, _ := diag.List(unix.IPPROTO_TCP, sockets.TimeWait|sockets.FinWait|sockets.LastAck|sockets.Closing, addr.Port())
		patient := sockets.InUse(addr, true)
		again := patient && pause <= 4*time.Millisecond // a connection may be changing its state
		for _, s := range past {
			if s.Local == addr {
				dialFrom(s.Remote, addr)
				again = again || patient || s.State == sockets.TimeWait && pause < 100*time.Millisecond
			}
		}
		if !again || !sockets.InUse(addr, false) {
			return
		}
		time.Sleep(pause)
	}
}

// dialFrom dials addr from the address of a former peer. It does not wait for an answer: on loopback the answer has already
// arrived when connect returns.
func dialFrom(peer, addr netip.AddrPort) {
	s, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return
	}
	defer unix.Close(s)
	unix.SetsockoptInt(s, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
	err = unix.Bind(s, sockaddr(peer))
	if errors.Is(err, unix.EADDRINUSE) {
		// A connection to another destination uses the port by now. Connections may share a port if the kernel chooses it for
		// them, so let the kernel choose from a range of one port (Linux 6.3).
		port := int(peer.Port())
		unix.SetsockoptInt(s, unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1)
		if err = unix.SetsockoptInt(s, unix.IPPROTO_IP, unix.IP_LOCAL_PORT_RANGE, port<<16|port); err == nil {
			err = unix.Bind(s, sockaddr(netip.AddrPortFrom(peer.Addr(), 0)))
		}
	}
	if err == nil {
		unix.Connect(s, sockaddr(addr))
	}
}

func sockaddr(addr netip.AddrPort) *unix.SockaddrInet4 {
	return &unix.SockaddrInet4{Port: int(addr.Port()), Addr: addr.Addr().As4()}
}
