//go:build !linux

package links

import (
	"net"
	"net/netip"
	"sync/atomic"

	"github.com/distkit/dist/internal/sys/nettrace"
)

type finder struct{ commands atomic.Bool }

func newFinder() (*finder, error) { return nil, errNoSources }

func (*finder) close() {}

func (*finder) find(_ protocol, client, server netip.AddrPort, pids func() []int) int { return unknown }

func (*finder) findIn(_ func() *look, _ protocol, client, server netip.AddrPort) int { return unknown }

func (*finder) socket(protocol, netip.AddrPort, netip.AddrPort) uint32 { return 0 }

func (*finder) look(func() []int) *look { return nil }

type look struct{}

func (*look) dialler(uint32) int { return foreign }

func (*finder) bound(protocol, netip.AddrPort) bool { return false }

func (*finder) peerOf(*net.TCPConn) peerSocket { return peerSocket{} }

func dropIncoming(*net.TCPConn, bool) {}

func backlog(*net.TCPListener) int { return 0 }

func canLook() error { return nil }

func hasLeft(interface {
	Control(func(fd uintptr)) error
}) bool {
	return false
}

func (n *Network) openBypass(faulty scope) error { return n.past(faulty) }

func (*Network) noteOpenEscapes(*tap) error { return nil }

func (*Network) checkHidden(_ protocol, client, server netip.AddrPort) {}

// Prepare readies the links for a new process of a node. There are none on this system.
func (*Network) Prepare(node int) (launch func(start func())) {
	return func(start func()) { start() }
}

// Tracer returns nil: nothing is traced on this system.
func (*Network) Tracer(node int) *nettrace.Tracer { return nil }
