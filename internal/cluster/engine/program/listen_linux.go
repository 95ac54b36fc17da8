package program

import (
	"net/netip"
	"slices"

	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/lineage"
)

// listeners returns the TCP addresses on which the processes of a group listen, or nil if that
// cannot be found out. pgid is the process id of a node, which leads its group.
func listeners(pgid int) []string {
	at := []string{}
	for _, pid := range group(pgid) {
		addrs, err := listenersOf(pid, func([]netip.AddrPort) bool { return false })
		if err != nil {
			return nil
		}
		for _, a := range addrs {
			at = append(at, a.String())
		}
	}
	slices.Sort(at)
	return slices.Compact(at)
}

// listensOn reports whether a process of the group listens on all of the addresses. It also
// returns true if that cannot be found out for a process that lives.
func listensOn(pgid int, addrs []string) bool {
	// Usually the first process listens, and it is not necessary to look for others.
	enough := func(have []netip.AddrPort) bool { return covers(have, addrs) }
	if own, err := listenersOf(pgid, enough); err == nil && enough(own) {
		return true
	}
	var all []netip.AddrPort
	for _, pid := range group(pgid) {
		own, err := listenersOf(pid, enough)
		if err != nil {
			return !ended(pgid)
		}
		all = append(all, own...)
	}
	return enough(all)
}

// ended reports whether a process is gone or waits to be reaped. Such a process has no
// sockets.
func ended(pid int) bool {
	s, ok := host.Stat(pid)
	return !ok || s.Zombie()
}

// covers reports whether a process that listens on the addresses in have can be reached at
// all addresses in want.
func covers(have []netip.AddrPort, want []string) bool {
	for _, w := range want {
		ap, err := netip.ParseAddrPort(w)
		if err != nil {
			continue // a name
		}
		if !slices.ContainsFunc(have, func(h netip.AddrPort) bool {
			return h.Port() == ap.Port() && (h.Addr().IsUnspecified() || h.Addr().Unmap() == ap.Addr().Unmap())
		}) {
			return false
		}
	}
	return true
}

// group is the processes of a node, the first one first.
func group(first int) []int {
	all, _ := lineage.Processes(first)
	return append([]int{first}, slices.DeleteFunc(all, func(pid int) bool { return pid == first })...)
}

// listenersOf finds the listening sockets of a process among the sockets of its network
// namespace. It stops as soon as it has enough, because the table is long if there are many
// connections.
func listenersOf(pid int, enough func([]netip.AddrPort) bool) ([]netip.AddrPort, error) {
	open, err := host.OpenSockets(pid)
	if err != nil || len(open) == 0 {
		return nil, err
	}
	var addrs []netip.AddrPort
	for _, table := range []string{"tcp", "tcp6"} {
		for s, err := range host.Sockets(pid, table) {
			if err != nil || s.State != "LISTEN" {
				break // no IPv6, or no more listeners
			}
			if slices.Contains(open, s.Inode) {
				addrs = append(addrs, netip.AddrPortFrom(s.Local.Addr().Unmap(), s.Local.Port()))
			}
		}
		if enough(addrs) {
			break
		}
	}
	return addrs, nil
}
