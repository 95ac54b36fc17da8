package nettrace

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/procfs"
)

// A Call is a system call that is waiting to proceed. Its layout is that of struct seccomp_notif. Its methods need the permission
// to ptrace the caller, and find nothing without that permission.
type Call struct {
	id        uint64
	thread, _ uint32
	number, _ uint32
	_         uint64
	args      [6]uint64
}

// Connects reports whether the call is connect(2), after which data can flow both ways unseen.
func (c Call) Connects() bool { return c.number == unix.SYS_CONNECT }

// Protocol returns IPPROTO_TCP or IPPROTO_UDP for the call's socket, and 0 for any other.
func (c Call) Protocol() uint8 {
	name := make([]byte, 32)
	procfs.AsOwner(int(c.thread), func() {
		unix.Getxattr(c.descriptor(), "system.sockprotoname", name)
	})
	switch {
	case bytes.Contains(name, []byte("TCP")): // also TCPv6 and MPTCP
		return unix.IPPROTO_TCP
	case bytes.HasPrefix(name, []byte("UDP")):
		return unix.IPPROTO_UDP
	}
	return 0
}

// Socket returns the inode of what the call's descriptor refers to now, or 0. It may also be used
// after the call, to see whether the socket is still open.
func (c Call) Socket() uint32 {
	var s unix.Stat_t
	procfs.AsOwner(int(c.thread), func() { unix.Stat(c.descriptor(), &s) })
	return uint32(s.Ino)
}

func (c Call) descriptor() string { return fmt.Sprintf("/proc/%d/fd/%d", c.thread, int32(c.args[0])) }

// Destinations returns the IP addresses that the call names, unmapped.
func (c Call) Destinations() (all []netip.AddrPort) {
	add := func(at uint64, size uint32) {
		if to := parseSockaddr(c.read(at, min(size, unix.SizeofSockaddrInet6))); to.IsValid() {
			all = append(all, to)
		}
	}
	const headerSize, maxMessages = 64, 1024 // struct mmsghdr, which begins with the address; UIO_MAXIOV
	var messages uint32
	switch c.number {
	case unix.SYS_CONNECT:
		add(c.args[1], uint32(c.args[2]))
	case unix.SYS_SENDTO:
		add(c.args[4], uint32(c.args[5]))
	case unix.SYS_SENDMSG:
		messages = 1
	case unix.SYS_SENDMMSG:
		messages = min(uint32(c.args[2]), maxMessages)
	}
	for i := range uint64(messages) {
		if h := c.read(c.args[1]+i*headerSize, 12); h != nil {
			add(binary.NativeEndian.Uint64(h), binary.NativeEndian.Uint32(h[8:]))
		}
	}
	return all
}

// read returns size bytes of the caller's memory, or nil.
func (c Call) read(at uint64, size uint32) []byte {
	if at == 0 || size == 0 {
		return nil
	}
	b := make([]byte, size)
	local := unix.Iovec{Base: &b[0]}
	local.SetLen(len(b))
	n, err := unix.ProcessVMReadv(int(c.thread), []unix.Iovec{local}, []unix.RemoteIovec{{Base: uintptr(at), Len: len(b)}}, 0)
	if err == unix.EPERM || err == unix.ENOSYS {
		procfs.AsOwner(int(c.thread), func() {
			if mem, err := os.Open(fmt.Sprintf("/proc/%d/mem", c.thread)); err == nil {
				n, _ = mem.ReadAt(b, int64(at))
				mem.Close()
			}
		})
	}
	if n != len(b) {
		return nil
	}
	return b
}

func parseSockaddr(b []byte) netip.AddrPort {
	var addr netip.Addr
	switch {
	case len(b) >= 8 && binary.NativeEndian.Uint16(b) == unix.AF_INET:
		addr = netip.AddrFrom4([4]byte(b[4:]))
	case len(b) >= 24 && binary.NativeEndian.Uint16(b) == unix.AF_INET6:
		addr = netip.AddrFrom16([16]byte(b[8:])).Unmap()
	default:
		return netip.AddrPort{}
	}
	switch addr { // as a destination, the wildcard means localhost
	case netip.IPv4Unspecified():
		addr = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	case netip.IPv6Unspecified():
		addr = netip.IPv6Loopback()
	}
	return netip.AddrPortFrom(addr, binary.BigEndian.Uint16(b[2:]))
}
