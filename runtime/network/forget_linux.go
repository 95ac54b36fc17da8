package network

import (
	"errors"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/sockets"
)

// forget ends what the kernel still remembers of connections to a listener that
// has ended (TIME_WAIT, a minute): it keeps a program out that does not set
// SO_REUSEADDR. The peer's address is free again, so that somebody else can speak
// from there. The kernel takes the SYN for a late one and answers by an ACK, the
// new socket knows of no such connection and resets it, and that ends the memory,
// too, unless net.ipv4.tcp_rfc1337 is set. (RFC 1337, TIME-WAIT assassination.)
//
// Connections whose peer has not closed its end yet stay. Behind a cut it never will, so forget
// waits for that only if the last listener did not set SO_REUSEADDR.
func forget(addr netip.AddrPort) {
	if !sockets.InUse(addr, false) {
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
		again := patient && pause <= 4*time.Millisecond // one may be changing its state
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

// dialFrom dials addr from the address of somebody who is gone, and does not wait
// for an answer: on loopback there has been one.
func dialFrom(peer, addr netip.AddrPort) {
	s, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return
	}
	defer unix.Close(s)
	unix.SetsockoptInt(s, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
	err = unix.Bind(s, sockaddr(peer))
	if errors.Is(err, unix.EADDRINUSE) {
		// The port is that of a connection to somewhere else by now. Connections may
		// share it, where it is chosen for them: from a range of one (Linux 6.3).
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
