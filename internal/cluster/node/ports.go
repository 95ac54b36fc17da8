package node

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	netsockets "github.com/distkit/dist/internal/sys/sockets"
)

// unbound returns the names of the node's ports that nothing listens on, sorted.
func (l *Lease) unbound() (ports []string) {
	if len(l.id.Listen) == 0 {
		return nil
	}
	have := netsockets.Bound()
	for port, addr := range l.id.Listen {
		want, _ := netip.ParseAddrPort(addr)
		if !slices.ContainsFunc(have, func(a netip.AddrPort) bool {
			return a.Port() == want.Port() && (a.Addr() == want.Addr() || a.Addr().IsUnspecified() || want.Addr().IsUnspecified())
		}) && !(len(children()) > 0 && netsockets.Listens(want)) {
			ports = append(ports, port)
		}
	}
	slices.Sort(ports)
	return ports
}

// explainBind adds an explanation to the error of a function that has tried to bind the address of a link. It matches the text,
// because servers seldom wrap the errors of package net.
func (l *Lease) explainBind(err error) error {
	text := fmt.Sprint(err) // Sprint, unlike Error, survives a nil pointer
	for port, listen := range l.id.Listen {
		if addr := l.id.Addrs[port][l.id.Index]; addr != "" && addr != listen && strings.Contains(text, addr+": bind: ") {
			return fmt.Errorf("%w: in a test with network faults dist holds Addr(%q), for others to dial: bind ListenAddr(%[2]q)", err, port)
		}
	}
	return err
}
