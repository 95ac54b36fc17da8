package sockets

import (
	"encoding/binary"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/host"
)

// Peers returns the Unix stream sockets of other processes to which a process is connected, and the peers of its UDP sockets. It
// leaves out what the kernel cannot report.
func Peers(pid int) (peers []Peer) {
	own := make(map[uint32]bool)
	inodes, _ := host.OpenSockets(pid)
	for _, inode := range inodes {
		own[uint32(inode)] = true
	}
	all := listUnix()
	for inode := range own {
		if peer := all[inode].peer; all[peer].path != "" && !own[peer] {
			peers = append(peers, Peer{"unix", all[peer].path})
		}
	}
	diag, err := Open()
	if err != nil {
		return peers
	}
	defer diag.Close()
	connected, _ := diag.List(unix.IPPROTO_UDP, Established, 0)
	for _, s := range connected {
		if own[s.Inode] {
			peers = append(peers, Peer{"udp", s.Remote.String()})
		}
	}
	return peers
}

// A unixSocket is one end of a connection. The accepted end has the path of its listener.
type unixSocket struct {
	path string
	peer uint32
}

// The parts of linux/unix_diag.h that package unix lacks.
const (
	unixRequestSize = 24
	unixMessageSize = 16
	showName        = 1 << 0
	showPeer        = 1 << 2
	attributeName   = 0
	attributePeer   = 2
)

// listUnix returns the connected Unix stream sockets of this network namespace, by their inodes.
func listUnix() map[uint32]unixSocket {
	all := make(map[uint32]unixSocket)
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return all
	}
	defer unix.Close(fd)
	order := binary.NativeEndian
	request := make([]byte, unix.SizeofNlMsghdr+unixRequestSize)
	order.PutUint32(request, uint32(len(request)))
	order.PutUint16(request[4:], unix.SOCK_DIAG_BY_FAMILY)
	order.PutUint16(request[6:], unix.NLM_F_REQUEST|unix.NLM_F_DUMP)
	body := request[unix.SizeofNlMsghdr:]
	body[0] = unix.AF_UNIX
	order.PutUint32(body[4:], uint32(Established))
	order.PutUint32(body[12:], showName|showPeer)
	if unix.Sendto(fd, request, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}) != nil {
		return all
	}
	for buf := make([]byte, 32<<10); ; {
		n, _, err := unix.Recvfrom(fd, buf, unix.MSG_DONTWAIT) // the kernel has each part ready when the last has been read
		if err != nil {
			return all
		}
		messages, _ := syscall.ParseNetlinkMessage(buf[:n])
		for _, m := range messages {
			if m.Header.Type != unix.SOCK_DIAG_BY_FAMILY || len(m.Data) < unixMessageSize {
				return all
			}
			if m.Data[1] == unix.SOCK_STREAM {
				all[order.Uint32(m.Data[4:])] = parseUnix(m.Data[unixMessageSize:])
			}
		}
	}
}

// parseUnix reads the attributes of a struct unix_diag_msg.
func parseUnix(b []byte) (s unixSocket) {
	for len(b) >= unix.SizeofNlAttr {
		size, kind := int(binary.NativeEndian.Uint16(b)), binary.NativeEndian.Uint16(b[2:])
		if size < unix.SizeofNlAttr || size > len(b) {
			break
		}
		switch value := b[unix.SizeofNlAttr:size]; {
		case kind == attributeName:
			s.path = strings.Replace(strings.TrimRight(string(value), "\x00"), "\x00", "@", 1)
		case kind == attributePeer && len(value) == 4:
			s.peer = binary.NativeEndian.Uint32(value)
		}
		b = b[min((size+3)&^3, len(b)):]
	}
	return s
}
