package sockets

import (
	"net/netip"
	"strings"

	"github.com/distkit/dist/internal/sys/host"
)

// InNamespace lists the sockets in the network namespace of a process, listeners first in each
// table. It returns nil if the process has exited.
func InNamespace(pid int) (all []Entry) {
	unmap := func(a netip.AddrPort) netip.AddrPort { return netip.AddrPortFrom(a.Addr().Unmap(), a.Port()) }
	for _, table := range []string{"tcp", "tcp6", "udp", "udp6"} {
		for s, err := range host.Sockets(pid, table) {
			if err != nil {
				break // it has exited, or has no IPv6
			}
			all = append(all, Entry{UDP: strings.HasPrefix(table, "udp"), Local: unmap(s.Local), Remote: unmap(s.Remote), State: s.State})
		}
	}
	return all
}
