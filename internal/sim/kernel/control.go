//go:build linux && (amd64 || arm64)

package kernel

import (
	"encoding/binary"
	"net/netip"
	"syscall"
	"unsafe"

	"github.com/distkit/dist/internal/sim/kernel/netstack"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file has the control messages of UDP: see cmsg(3), ip(7) and ipv6(7).

// loopbackIndex is the index of the only interface.
const loopbackIndex = 1

// decodeControl applies control messages to the header of a datagram.
func decodeControl(b []byte, h *netstack.Header) syscall.Errno {
	for len(b) >= unix.SizeofCmsghdr {
		m := *(*unix.Cmsghdr)(unsafe.Pointer(&b[0]))
		if m.Len < unix.SizeofCmsghdr || m.Len > uint64(len(b)) {
			return unix.EINVAL
		}
		data := b[unix.SizeofCmsghdr:m.Len]
		if errno := applyControl(option(int(m.Level), int(m.Type)), data, h); errno != 0 {
			return errno
		}
		b = b[min(syscall.CmsgSpace(len(data)), len(b)):]
	}
	return 0
}

func applyControl(kind netstack.Option, data []byte, h *netstack.Header) syscall.Errno {
	otherVersion := unix.IPPROTO_IP
	if h.To.IP.Addr().Is4() {
		otherVersion = unix.IPPROTO_IPV6
	}
	isPktinfo6 := kind == option(unix.IPPROTO_IPV6, unix.IPV6_PKTINFO) // it can have a mapped address
	if kind.Level == otherVersion && !isPktinfo6 {
		return 0
	}
	switch kind {
	case option(unix.IPPROTO_IP, unix.IP_TOS):
		if len(data) == 1 {
			h.Class = data[0]
			return 0
		}
		return decodeField(data, 0, &h.Class)
	case option(unix.IPPROTO_IP, unix.IP_TTL):
		return decodeField(data, 1, &h.Hops)
	case option(unix.IPPROTO_IPV6, unix.IPV6_TCLASS):
		return decodeField(data, -1, &h.Class)
	case option(unix.IPPROTO_IPV6, unix.IPV6_HOPLIMIT):
		return decodeField(data, -1, &h.Hops)
	case option(unix.IPPROTO_IP, unix.IP_PKTINFO):
		if len(data) != unix.SizeofInet4Pktinfo {
			return unix.EINVAL
		}
		return setSource(h, netip.AddrFrom4([4]byte(data[4:])), binary.LittleEndian.Uint32(data))
	case option(unix.IPPROTO_IPV6, unix.IPV6_PKTINFO):
		if len(data) < unix.SizeofInet6Pktinfo {
			return unix.EINVAL
		}
		return setSource(h, netip.AddrFrom16([16]byte(data)).Unmap(), binary.LittleEndian.Uint32(data[16:]))
	}
	return Unsupported
}

// decodeField reads an int into a byte of a header. Where -1 is allowed, it keeps the socket's value.
func decodeField(data []byte, least int32, field *uint8) syscall.Errno {
	if len(data) != 4 {
		return unix.EINVAL
	}
	value := int32(binary.LittleEndian.Uint32(data))
	if value < least || value > 255 {
		return unix.EINVAL
	}
	if value >= 0 {
		*field = uint8(value)
	}
	return 0
}

func setSource(h *netstack.Header, ip netip.Addr, interfaceIndex uint32) syscall.Errno {
	switch {
	case interfaceIndex > loopbackIndex:
		return unix.ENODEV
	case ip.IsUnspecified():
	case ip.Is4() != h.To.IP.Addr().Is4():
		return unix.EINVAL
	default:
		h.From.IP = netip.AddrPortFrom(ip, 0)
	}
	return 0
}

// encodeControl writes the control messages that a socket has asked for, in the order of Linux. h is nil for a stream.
func encodeControl(s *netstack.Socket, h *netstack.Header, m *unix.Msghdr) {
	free := unsafe.Slice(m.Control, m.Controllen)
	m.Controllen = 0
	if h == nil || !s.IsInternet() {
		return
	}
	put := func(level, enabledBy, kind int, data ...byte) {
		if s.Option(option(level, enabledBy)) == 0 {
			return
		}
		if len(free) < syscall.CmsgLen(len(data)) {
			m.Flags |= unix.MSG_CTRUNC
		}
		if len(free) < unix.SizeofCmsghdr {
			return
		}
		size := copy(free[unix.SizeofCmsghdr:], data)
		*(*unix.Cmsghdr)(unsafe.Pointer(&free[0])) = unix.Cmsghdr{Len: uint64(syscall.CmsgLen(size)), Level: int32(level), Type: int32(kind)}
		used := min(syscall.CmsgSpace(size), len(free))
		free = free[used:]
		m.Controllen += uint64(used)
	}
	to := h.To.IP.Addr()
	info6 := [unix.SizeofInet6Pktinfo]byte{16: loopbackIndex}
	*(*[16]byte)(info6[:]) = to.As16()
	put(unix.IPPROTO_IPV6, unix.IPV6_RECVPKTINFO, unix.IPV6_PKTINFO, info6[:]...)
	if to.Is6() {
		put(unix.IPPROTO_IPV6, unix.IPV6_RECVHOPLIMIT, unix.IPV6_HOPLIMIT, h.Hops, 0, 0, 0)
		put(unix.IPPROTO_IPV6, unix.IPV6_RECVTCLASS, unix.IPV6_TCLASS, h.Class, 0, 0, 0)
		return
	}
	info4 := [unix.SizeofInet4Pktinfo]byte{loopbackIndex}
	*(*[4]byte)(info4[4:]) = to.As4()
	*(*[4]byte)(info4[8:]) = to.As4()
	put(unix.IPPROTO_IP, unix.IP_PKTINFO, unix.IP_PKTINFO, info4[:]...)
	put(unix.IPPROTO_IP, unix.IP_RECVTTL, unix.IP_TTL, h.Hops, 0, 0, 0)
	put(unix.IPPROTO_IP, unix.IP_RECVTOS, unix.IP_TOS, h.Class)
}
