//go:build linux && (amd64 || arm64)

package kernel

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// This file compares the addresses of one host with those of Linux.

func needIPv6(t *testing.T) {
	fd, err := unix.Socket(unix.AF_INET6, unix.SOCK_DGRAM, 0)
	if err == nil {
		defer unix.Close(fd)
		err = unix.Bind(fd, &unix.SockaddrInet6{Addr: netip.IPv6Loopback().As16()})
	}
	if err != nil {
		t.Skip("this machine has no IPv6: ", err)
	}
}

// sameAsLinux compares what a program returns on a simulated host and on Linux.
func sameAsLinux(t *testing.T, what string, program func(system) string) {
	t.Helper()
	simulated := program(start(newKernel(1).NewHost("a", false)).system)
	if actual := program(linux); simulated != actual {
		t.Errorf("%s\nsimulated: %s\non Linux:  %s", what, simulated, actual)
	}
}

// sockaddr encodes an address. It ignores anything after a space.
func sockaddr(text string, port uint16) []byte {
	ip := netip.MustParseAddr(strings.Fields(text)[0])
	b := []byte{unix.AF_INET6, 0, byte(port >> 8), byte(port), 27: 0}
	if ip.Is4() {
		b[0] = unix.AF_INET
		copy(b[4:], ip.AsSlice())
		return b[:unix.SizeofSockaddrInet4]
	}
	copy(b[8:], ip.AsSlice())
	return b
}

func parseSockaddr(b []byte) netip.AddrPort {
	port := binary.BigEndian.Uint16(b[2:])
	if b[0] == unix.AF_INET {
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte(b[4:])), port)
	}
	return netip.AddrPortFrom(netip.AddrFrom16([16]byte(b[8:])), port)
}

// socketFor returns a socket of an address's family. ":: only" stands for IPV6_V6ONLY.
func (s system) socketFor(kind int, ip string) result {
	family := int(sockaddr(ip, 0)[0])
	fd := s.socket(family, kind)
	if family == unix.AF_INET6 {
		s.setOption(fd, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, int32(strings.Count(ip, "only")))
	}
	return fd
}

// serve returns a socket that receives at an address, and its port.
func (s system) serve(kind int, ip string, port uint16) (result, uint16) {
	fd := s.socketFor(kind, ip)
	s.must(unix.SYS_BIND, fd, sockaddr(ip, port))
	if kind == unix.SOCK_STREAM {
		s.must(unix.SYS_LISTEN, fd, 8)
	}
	return fd, s.address(unix.SYS_GETSOCKNAME, fd).Port()
}

// address calls getsockname or getpeername.
func (s system) address(trap uintptr, fd result) netip.AddrPort {
	b := make([]byte, unix.SizeofSockaddrAny)
	s.must(trap, fd, &b[0], new(uint32(len(b))))
	return parseSockaddr(b)
}

// sender receives a datagram, and returns the struct sockaddr of its sender.
func (s system) sender(fd result) []byte {
	from := make([]byte, unix.SizeofSockaddrAny)
	s.must(unix.SYS_RECVFROM, fd, make([]byte, 1), 0, &from[0], new(uint32(len(from))))
	return from
}

// awaitInput is not ended by a signal of Go's runtime.
func (s system) awaitInput(fd result) {
	for range 100 {
		if s.poll(fd, unix.POLLIN, time.Second) != 0 {
			return
		}
	}
}

func eachProtocol(t *testing.T, f func(t *testing.T, kind int)) {
	t.Run("tcp", func(t *testing.T) { f(t, unix.SOCK_STREAM) })
	t.Run("udp", func(t *testing.T) { f(t, unix.SOCK_DGRAM) })
}

func TestConflictsAgainstLinux(t *testing.T) {
	needIPv6(t)
	all := []string{"127.0.0.1", "127.0.0.2", "0.0.0.0", "::1", "::", ":: only", "::ffff:127.0.0.1"}
	eachProtocol(t, func(t *testing.T, kind int) {
		for _, first := range all {
			for _, second := range append(all, "::ffff:127.0.0.1 only") {
				sameAsLinux(t, first+", then "+second, func(s system) string {
					probe, port := s.serve(kind, "::", 0) // free at all addresses
					s.must(unix.SYS_CLOSE, probe)
					holder, _ := s.serve(kind, first, port)
					defer s.must(unix.SYS_CLOSE, holder)
					fd := s.socketFor(kind, second)
					defer s.must(unix.SYS_CLOSE, fd)
					return s.call(unix.SYS_BIND, fd, sockaddr(second, port)).String()
				})
			}
		}
	})
}

func TestDualStackAgainstLinux(t *testing.T) {
	needIPv6(t)
	eachProtocol(t, func(t *testing.T, kind int) {
		for bound, all := range map[string][]string{
			"::":               {"127.0.0.1", "127.0.0.2", "0.0.0.0", "::1", "::", "::ffff:127.0.0.1", "::ffff:127.0.0.1 only"},
			":: only":          {"::1"},
			"0.0.0.0":          {"::ffff:127.0.0.2", "::ffff:0.0.0.0"},
			"::ffff:127.0.0.1": {"127.0.0.1"},
		} {
			for _, dialed := range all {
				sameAsLinux(t, bound+", dialed at "+dialed, func(s system) string {
					server, port := s.serve(kind, bound, 0)
					defer s.must(unix.SYS_CLOSE, server)
					client := s.socketFor(kind, dialed)
					defer s.must(unix.SYS_CLOSE, client)
					if r := s.call(unix.SYS_CONNECT, client, sockaddr(dialed, port)); r != 0 && r != failure(unix.EINPROGRESS) {
						return r.String()
					}
					ends := func(fd result) string {
						return fmt.Sprint(s.address(unix.SYS_GETSOCKNAME, fd).Addr(), " to ", s.address(unix.SYS_GETPEERNAME, fd).Addr(), "; ")
					}
					s.write(client, "x")
					s.awaitInput(server)
					if kind == unix.SOCK_DGRAM {
						return ends(client) + parseSockaddr(s.sender(server)).Addr().String()
					}
					accepted := s.must(unix.SYS_ACCEPT, server, 0, 0)
					defer s.must(unix.SYS_CLOSE, accepted)
					s.poll(client, unix.POLLOUT, time.Minute)
					return ends(client) + ends(accepted)
				})
			}
		}
	})
}
