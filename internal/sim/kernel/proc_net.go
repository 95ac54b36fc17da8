//go:build linux && (amd64 || arm64)

package kernel

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"

	"github.com/distkit/dist/internal/sim/kernel/memfs"
	"github.com/distkit/dist/internal/sim/kernel/netstack"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file has the directory /proc/net; see proc_pid_net(5). Its tables list the sockets that a host's processes have open.

func (h *Host) netFiles() memfs.Tree {
	return memfs.Tree{
		"dev": fixed("Inter-| Receive | Transmit\n" +
			" face |bytes packets errs drop fifo frame compressed multicast|bytes packets errs drop fifo colls carrier compressed\n" +
			"    lo: 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0\n"),
		"netstat": fixed("IpExt: InOctets OutOctets\nIpExt: 0 0\n"),
		"tcp":     h.internetTable(unix.AF_INET, unix.SOCK_STREAM),
		"tcp6":    h.internetTable(unix.AF_INET6, unix.SOCK_STREAM),
		"udp":     h.internetTable(unix.AF_INET, unix.SOCK_DGRAM),
		"udp6":    h.internetTable(unix.AF_INET6, unix.SOCK_DGRAM),
		"unix":    memfs.Text(h.unixTable),
	}
}

// An openSocket is a row of a table.
type openSocket struct {
	*netstack.Socket
	inode uint64
}

// sockets returns the open sockets of a family. As in Linux, the listeners come first.
func (h *Host) sockets(family int) []openSocket {
	var listeners, others []openSocket
	seen := make(map[*netstack.Socket]bool)
	for _, p := range h.kernel.processes {
		for _, d := range p.descriptors {
			if p.Host != h || d == nil || !d.isSocket() {
				continue
			}
			if d.socket.Family != family || seen[d.socket] {
				continue
			}
			seen[d.socket] = true
			if s := (openSocket{d.socket, p.inodeOf(d.description).Number}); s.State() == netstack.Listening {
				listeners = append(listeners, s)
			} else {
				others = append(others, s)
			}
		}
	}
	return append(listeners, others...)
}

func (h *Host) internetTable(family, kind int) memfs.Text {
	return func() string {
		text := []byte("  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n")
		isUnlisted := func(s openSocket) bool {
			isIdle := s.State() == netstack.Closed && kind == unix.SOCK_STREAM
			return s.Type != kind || isIdle || s.Local.IP.Port() == 0
		}
		for row, s := range slices.DeleteFunc(h.sockets(family), isUnlisted) {
			unsent, _ := s.OutputQueue()
			text = fmt.Appendf(text, "%4d: %s %s %02X", row, hexAddress(s.Local.IP, family), hexAddress(s.Remote().IP, family), int(s.State()))
			text = fmt.Appendf(text, " %08X:%08X 00:00000000 00000000 %5d %8d %d 1 0000000000000000", unsent, s.Queued(), h.kernel.uid, 0, s.inode)
			if kind == unix.SOCK_DGRAM {
				text = fmt.Appendf(text, " %d", s.Drops())
			}
			text = append(text, '\n')
		}
		return string(text)
	}
}

// hexAddress prints an address in words of 32 bits. The zero address stands for a wildcard.
func hexAddress(a netip.AddrPort, family int) (text string) {
	var b [16]byte
	if a.Addr().IsValid() {
		b = a.Addr().As16()
	}
	ip := b[:]
	if family == unix.AF_INET {
		ip = b[12:]
	}
	for word := range slices.Chunk(ip, 4) {
		text += fmt.Sprintf("%08X", binary.LittleEndian.Uint32(word))
	}
	return fmt.Sprintf("%s:%04X", text, a.Port())
}

func (h *Host) unixTable() string {
	const (
		accepts                = 1 << 16 // __SO_ACCEPTCON
		unconnected, connected = 1, 3    // SS_UNCONNECTED and SS_CONNECTED
	)
	text := []byte("Num       RefCount Protocol Flags    Type St Inode Path\n")
	for _, s := range h.sockets(unix.AF_UNIX) {
		flags, state := 0, unconnected
		if _, errno := s.Peer(); errno == 0 {
			state = connected
		} else if s.State() == netstack.Listening {
			flags = accepts
		}
		text = fmt.Appendf(text, "0000000000000000: 00000002 00000000 %08X %04X %02X %5d", flags, s.Type, state, s.inode)
		if s.Local.Name != "" {
			text = append(text, " "+s.Local.Name...)
		}
		text = append(text, '\n')
	}
	return string(text)
}
