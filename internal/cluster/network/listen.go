package network

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"syscall"
)

// Listen listens at an address for both TCP and UDP. On Linux, the address need not be assigned to this machine yet.
func Listen(addr netip.AddrPort) (*net.TCPListener, *net.UDPConn, error) {
	c := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { freely(int(fd), addr.Addr()) })
	}}
	c.SetMultipathTCP(false) // which lacks the options that hold a dial
	l, err := c.Listen(context.Background(), "tcp4", addr.String())
	if err != nil {
		return nil, nil, err
	}
	u, err := c.ListenPacket(context.Background(), "udp4", addr.String())
	if err != nil {
		l.Close()
		return nil, nil, fmt.Errorf("for datagrams: %w", err)
	}
	return l.(*net.TCPListener), u.(*net.UDPConn), nil
}
