package sockets

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// This file decides when a TCP handshake on loopback completes, which needs no privileges. A listener that demands the highest
// TTL drops each SYN. A second socket at its address then connects to the dialer, and the two meet in a simultaneous open
// (RFC 9293, section 3.5).

const highestTTL = 255

// control calls f with the descriptor of a socket.
func control(c syscall.Conn, f func(fd int) error) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	return controlRaw(raw, f)
}

func controlRaw(raw syscall.RawConn, f func(fd int) error) (err error) {
	closed := raw.Control(func(fd uintptr) { err = f(int(fd)) })
	return errors.Join(closed, err)
}

func setMinTTL(fd, ttl int) error {
	return os.NewSyscallError("setsockopt", unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_MINTTL, ttl))
}

// share lets a socket have the address of a listener that shares it too.
func share(fd int) error {
	return os.NewSyscallError("setsockopt", errors.Join(
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1), unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1)))
}

// HoldDials makes the dials to an IPv4 listener wait for [Complete] or [Abort].
func HoldDials(l *net.TCPListener) error {
	return control(l, func(fd int) error { return errors.Join(share(fd), setMinTTL(fd, highestTTL)) })
}

// Unhold undoes HoldDials for later dials. A connection whose handshake has overlapped with HoldDials needs it too.
func Unhold(c syscall.Conn) error { return control(c, func(fd int) error { return setMinTTL(fd, 0) }) }

// Drops returns how many packets a listener has dropped. That costs far less than to list the sockets that dial it.
func Drops(l *net.TCPListener) (count uint32) {
	var info [unix.SK_MEMINFO_VARS]uint32
	size := uint32(unsafe.Sizeof(info))
	_ = control(l, func(fd int) error { // a closed listener has none
		_, _, errno := unix.Syscall6(unix.SYS_GETSOCKOPT, uintptr(fd), unix.SOL_SOCKET, unix.SO_MEMINFO,
			uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0)
		return errno
	})
	return info[unix.SK_MEMINFO_DROPS]
}

// Complete completes the held dial from one address to that of a listener, and returns what Accept would have.
func Complete(from, listener netip.AddrPort) (*net.TCPConn, error) {
	d := net.Dialer{Timeout: time.Second, Control: func(_, _ string, raw syscall.RawConn) error { return controlRaw(raw, share) }}
	return d.DialTCP(context.Background(), "tcp4", listener, from)
}

// Abort makes a held dial fail. Its error is ECONNRESET, since only an answer to its own SYN could refuse it.
func Abort(from, listener netip.AddrPort) error {
	// The dialer answers a first SYN, which nobody hears. Its answer to a second one does not fit, and gets a reset.
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return os.NewSyscallError("socket", err)
	}
	inet4 := func(a netip.AddrPort) unix.Sockaddr {
		return &unix.SockaddrInet4{Addr: a.Addr().As4(), Port: int(a.Port())}
	}
	if err = errors.Join(share(fd), setMinTTL(fd, highestTTL), unix.Bind(fd, inet4(listener))); err == nil {
		_ = unix.Connect(fd, inet4(from))     // which stays in progress
		_ = unix.Shutdown(fd, unix.SHUT_RDWR) // a child that is being forked may have the descriptor too
	}
	unix.Close(fd)
	if err != nil {
		return err
	}
	c, err := Complete(from, listener)
	if err == nil {
		return errors.Join(c.SetLinger(0), c.Close())
	}
	return nil
}

// StopListening makes the kernel refuse the dials to a listener, which keeps its address. Accept fails with EINVAL meanwhile.
func StopListening(l *net.TCPListener) error {
	return control(l, func(fd int) error { return os.NewSyscallError("shutdown", unix.Shutdown(fd, unix.SHUT_RD)) })
}

// ResumeListening undoes StopListening.
func ResumeListening(l *net.TCPListener) error {
	const longestBacklog = 1 << 16 // which the kernel cuts to its limit
	return control(l, func(fd int) error { return os.NewSyscallError("listen", unix.Listen(fd, longestBacklog)) })
}

// Dialers returns the sockets whose dials are in progress.
func (d *Diag) Dialers() ([]Socket, error) { return d.List(unix.IPPROTO_TCP, SynSent, 0) }

// TryHolding returns an error unless dials can be held here. An emulation of Linux may lack any part of that.
func TryHolding() error {
	var config net.ListenConfig
	config.SetMultipathTCP(false)
	ln, err := config.Listen(context.Background(), "tcp4", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer ln.Close()
	l := ln.(*net.TCPListener)
	if err := HoldDials(l); err != nil {
		return err
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return os.NewSyscallError("socket", err)
	}
	defer unix.Close(fd)
	addr := l.Addr().(*net.TCPAddr).AddrPort()
	if err := unix.Connect(fd, &unix.SockaddrInet4{Addr: addr.Addr().As4(), Port: int(addr.Port())}); err != unix.EINPROGRESS {
		return fmt.Errorf("a dial has not waited: %v", err)
	}
	own, err := unix.Getsockname(fd)
	if err != nil {
		return os.NewSyscallError("getsockname", err)
	}
	c, err := Complete(netip.AddrPortFrom(addr.Addr(), uint16(own.(*unix.SockaddrInet4).Port)), addr)
	if err != nil {
		return err
	}
	defer c.Close()
	if Drops(l) == 0 {
		return errors.New("a listener does not count the packets that it drops")
	}
	return nil
}
