package sockets

import (
	"net/netip"

	"golang.org/x/sys/unix"
)

// Listens reports whether any process of this network namespace accepts connections or datagrams at an address. It returns false
// if the kernel cannot be queried.
func Listens(addr netip.AddrPort) bool {
	d, err := Open()
	if err != nil {
		return false
	}
	defer d.Close()
	tcp, _ := d.Lookup(unix.IPPROTO_TCP, addr, netip.AddrPort{})
	udp, _ := d.Lookup(unix.IPPROTO_UDP, addr, netip.AddrPort{})
	return tcp.Inode != 0 || udp.Inode != 0
}
