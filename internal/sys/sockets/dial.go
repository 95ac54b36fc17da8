package sockets

import (
	"context"
	"net"
	"net/netip"
)

// DialFrom connects by "tcp4" or "udp4" from a source address; if that is zero, the kernel chooses.
func DialFrom(ctx context.Context, network string, source netip.Addr, to netip.AddrPort) (net.Conn, error) {
	var d net.Dialer
	switch {
	case !source.IsValid():
	case network == "udp4":
		d.LocalAddr = &net.UDPAddr{IP: source.AsSlice()}
	default:
		d.LocalAddr, d.Control = &net.TCPAddr{IP: source.AsSlice()}, bindLate
	}
	return d.DialContext(ctx, network, to.String())
}
