//go:build linux && (amd64 || arm64)

package kernel

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

func cmsg(level, kind int32, data ...byte) []byte {
	b := make([]byte, unix.CmsgSpace(len(data)))
	must(binary.Encode(b, binary.NativeEndian, unix.Cmsghdr{Len: uint64(unix.CmsgLen(len(data))), Level: level, Type: kind}))
	copy(b[unix.SizeofCmsghdr:], data)
	return b
}

func msghdr(data, name, control []byte) *unix.Msghdr {
	return &unix.Msghdr{
		Iov: &unix.Iovec{Base: &data[0], Len: uint64(len(data))}, Iovlen: 1,
		Name: unsafe.SliceData(name), Namelen: uint32(len(name)),
		Control: unsafe.SliceData(control), Controllen: uint64(len(control)),
	}
}

func TestControlMessagesAgainstLinux(t *testing.T) {
	needIPv6(t)
	const v4, v6 = unix.IPPROTO_IP, unix.IPPROTO_IPV6
	exchange := func(s system, to string, control []byte, capacity int) string {
		server, port := s.serve(unix.SOCK_DGRAM, "::", 0)
		defer s.must(unix.SYS_CLOSE, server)
		for _, name := range []int{unix.IP_PKTINFO, unix.IP_RECVTOS, unix.IP_RECVTTL} {
			s.setOption(server, v4, name, 1)
		}
		for _, name := range []int{unix.IPV6_RECVPKTINFO, unix.IPV6_RECVTCLASS, unix.IPV6_RECVHOPLIMIT} {
			s.setOption(server, v6, name, 1)
		}
		client := s.socketFor(unix.SOCK_DGRAM, "::")
		defer s.must(unix.SYS_CLOSE, client)
		s.setOption(client, v4, unix.IP_TOS, 8)
		s.setOption(client, v4, unix.IP_TTL, 9)
		s.setOption(client, v6, unix.IPV6_TCLASS, 12)
		s.setOption(client, v6, unix.IPV6_UNICAST_HOPS, 13)
		if r := s.call(unix.SYS_SENDMSG, client, msghdr([]byte("hello"), sockaddr(to, port), control), 0); r < 0 {
			return r.String()
		}
		s.awaitInput(server)
		from, received := make([]byte, unix.SizeofSockaddrAny), make([]byte, capacity)
		m := msghdr(make([]byte, 3), from, received)
		size := s.call(unix.SYS_RECVMSG, server, m, unix.MSG_TRUNC)
		return fmt.Sprint(size, m.Flags, parseSockaddr(from).Addr(), received[:m.Controllen])
	}
	for name, control := range map[string][]byte{
		"none":        nil,
		"ECN":         slices.Concat(cmsg(v4, unix.IP_TOS, 2), cmsg(v6, unix.IPV6_TCLASS, 1, 0, 0, 0)),
		"hops":        slices.Concat(cmsg(v4, unix.IP_TTL, 5, 0, 0, 0), cmsg(v6, unix.IPV6_HOPLIMIT, 6, 0, 0, 0)),
		"too large":   cmsg(v4, unix.IP_TOS, 0, 1, 0, 0),
		"too short":   cmsg(v6, unix.IPV6_TCLASS, 1),
		"cut off":     cmsg(v4, unix.IP_TOS, 2, 0, 0, 0)[:18],
		"source":      unix.PktInfo4(&unix.Inet4Pktinfo{Spec_dst: [4]byte{127, 0, 0, 3}}),
		"IPv6 source": unix.PktInfo6(&unix.Inet6Pktinfo{Addr: [16]byte{15: 1}}),
	} {
		for _, to := range []string{"127.0.0.2", "::ffff:127.0.0.1", "::1"} {
			for _, capacity := range []int{0, 20, 50, 200} {
				sameAsLinux(t, fmt.Sprint(name, " to ", to, " into ", capacity), func(s system) string { return exchange(s, to, control, capacity) })
			}
		}
	}
}

func TestBatchesAgainstLinux(t *testing.T) {
	sameAsLinux(t, "batches", func(s system) string {
		fd, addr := s.bound(unix.AF_INET, unix.SOCK_DGRAM, "")
		defer s.must(unix.SYS_CLOSE, fd)
		last, lastAddr := s.bound(unix.AF_INET, unix.SOCK_DGRAM, "")
		defer s.must(unix.SYS_CLOSE, last)
		type message struct { // struct mmsghdr
			unix.Msghdr
			size uint32
		}
		out := []message{
			{Msghdr: *msghdr([]byte("one"), addr, nil)},
			{Msghdr: *msghdr([]byte("a longer one"), addr, nil)},
			{Msghdr: *msghdr([]byte("done"), lastAddr, nil)},
			{Msghdr: *msghdr([]byte("to nobody"), nil, nil)},
		}
		data := make([]byte, 12)
		var in []message
		for b := range slices.Chunk(data, 4) {
			in = append(in, message{Msghdr: *msghdr(b, nil, nil)})
		}
		log := fmt.Sprintln(s.call(unix.SYS_RECVMMSG, fd, in, 0), s.call(unix.SYS_SENDMMSG, fd, out[3:], 0), s.call(unix.SYS_SENDMMSG, fd, out, 0))
		s.awaitInput(last)
		s.must(unix.SYS_FCNTL, fd, unix.F_SETFL, 0)
		log += fmt.Sprintln(s.call(unix.SYS_RECVMMSG, fd, in, unix.MSG_WAITFORONE), data)
		for _, m := range slices.Concat(out, in) {
			log += fmt.Sprintln(m.size, m.Flags)
		}
		return log
	})
}

// A library that saw these options succeed would send one large datagram instead of several.
func TestOffloadsAreRefused(t *testing.T) {
	a := newPair().a
	fd := a.socket(unix.AF_INET, unix.SOCK_DGRAM)
	expect(t, "get", a.call(unix.SYS_GETSOCKOPT, fd, unix.IPPROTO_UDP, unix.UDP_SEGMENT, new(int32), new(uint32(4))), failure(unix.ENOPROTOOPT))
	expect(t, "set", a.call(unix.SYS_SETSOCKOPT, fd, unix.IPPROTO_UDP, unix.UDP_GRO, new(int32(1)), 4), failure(unix.ENOPROTOOPT))
	m := msghdr([]byte("xy"), sockaddr("127.0.0.1", 1), cmsg(unix.IPPROTO_UDP, unix.UDP_SEGMENT, 1, 0))
	expect(t, "send", a.call(unix.SYS_SENDMSG, fd, m, 0), failure(Unsupported))
}
