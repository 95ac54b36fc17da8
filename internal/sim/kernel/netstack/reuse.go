//go:build linux && (amd64 || arm64)

package netstack

import (
	"net/netip"

	"github.com/distkit/dist/internal/search/vary"
)

// This file hands a port out again: see vary.ReusedPort. Linux draws from all free ports, so that is rare but possible.

// A releasedPort is the last ephemeral port that a host has closed, and that Linux could hand out at once.
type releasedPort struct {
	kind int
	port uint16 // 0 if there is none
	// A client gets only the port of another client. With that of a server that has gone, it could connect to itself.
	isOfClient bool
}

// noteRelease follows the closing of a bound socket. A port that has had a connection may be in TIME_WAIT, which Linux avoids.
func (s *Socket) noteRelease() {
	own, isIdle := releasedPort{s.Type, s.Local.IP.Port(), s.isClient}, s.conn == nil && !s.hasHadPeer
	if isIdle && s.IsInternet() && !s.isFixed {
		s.host.released = own
	} else if !isIdle && s.host.released == own {
		s.host.released = releasedPort{}
	}
}

// reusedPort draws whether a socket that asks for any port gets the one that was released last.
func (s *Socket) reusedPort(ip netip.Addr) (_ Addr, ok bool) {
	last := s.host.released
	a := Addr{IP: netip.AddrPortFrom(ip, last.port)}
	if last.port == 0 || last.kind != s.Type || last.isOfClient != s.isClient || !s.isUnused(a) {
		return a, false
	}
	_, ok = s.host.net.queue.VariesNow(vary.ReusedPort)
	return a, ok
}
