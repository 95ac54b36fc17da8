package links

import (
	"net"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/sockets"
)

// peerOf inspects the socket at the other end of c. That needs no access to the process that owns it.
func (f *finder) peerOf(c *net.TCPConn) peerSocket {
	s, err := f.diag.Lookup(uint8(tcp), addrPort(c.RemoteAddr()), addrPort(c.LocalAddr()))
	if err != nil || s.State == 0 || s.State == sockets.Listen {
		return peerSocket{}
	}
	peer := peerSocket{found: true, keepAlive: s.KeepAlive, due: s.KeepAliveDue, probes: s.Probes}
	if raw, err := c.SyscallConn(); err == nil {
		raw.Control(func(fd uintptr) {
			if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
				peer.idle = time.Duration(min(info.Last_data_recv, info.Last_data_sent)) * time.Millisecond
			}
		})
	}
	return peer
}

// dropIncoming sets whether a socket silently drops what it receives, by demanding a higher TTL than packets have (RFC 5082).
// A socket filter could single out the probes, but on a TCP socket recent kernels allow that only with privileges.
func dropIncoming(c *net.TCPConn, drop bool) {
	minTTL := 0
	if drop {
		minTTL = 255
	}
	if raw, err := c.SyscallConn(); err == nil {
		raw.Control(func(fd uintptr) { unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_MINTTL, minTTL) })
	}
}
