package network

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

const perNodeByDefault = true

func inUse(err error) bool { return errors.Is(err, unix.EADDRINUSE) }

// hold takes a TCP port for a node that is still to come. The socket is bound
// without SO_REUSEADDR, so that it is had by nobody else, and given the option
// afterwards: a bound socket that does not listen then lets a listener in that
// has the option too (Go's listeners do), while connections are refused and no
// search for a free port finds it. The same number must be free for UDP, which
// cannot be held in this way: datagrams would end in the holder's queue.
func hold(addr netip.AddrPort) (c io.Closer, err error) {
	sa := sockaddr(addr)
	if err := tryDatagrams(addr.Addr(), sa); err != nil {
		return nil, err
	}
	tcp, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("socket", err)
	}
	freely(tcp, addr.Addr())
	if err := unix.Bind(tcp, sa); err != nil {
		unix.Close(tcp)
		return nil, os.NewSyscallError("bind", err)
	}
	if err := unix.SetsockoptInt(tcp, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1); err != nil {
		unix.Close(tcp)
		return nil, os.NewSyscallError("setsockopt", err)
	}
	return socket(tcp), nil
}

// tryDatagrams reports whether a port is free for UDP. No process is started
// meanwhile: until it runs its program it would have the socket, too, and keep the
// port from the node.
func tryDatagrams(addr netip.Addr, sa unix.Sockaddr) error {
	testProcess()
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	s, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return os.NewSyscallError("socket", err)
	}
	defer unix.Close(s)
	freely(s, addr)
	return os.NewSyscallError("bind", unix.Bind(s, sa))
}

// freely lets a socket bind an address that this machine does not have yet: Podman makes a network
// for containers when the first of them starts. Those of the loopback interface are there, or never.
func freely(fd int, addr netip.Addr) {
	if !addr.IsLoopback() {
		unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_FREEBIND, 1)
	}
}

// testProcess has package os start the process by which it finds out, once, what
// it can do with processes: it does not ask for the lock.
var testProcess = sync.OnceFunc(func() {
	if p, err := os.FindProcess(os.Getpid()); err == nil {
		p.Release()
	}
})

type socket int

// Close closes the socket when no process is on its way to its program, which
// would have the socket, too, until it runs.
func (s socket) Close() error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	return unix.Close(int(s))
}

// claim takes a name in the abstract socket namespace: that of a block of
// addresses, or of a port. It reaches as far as the loopback interface does, the
// network namespace, across users, and is given back by the kernel when the
// process ends.
func claim(name string) (io.Closer, error) {
	return net.ListenUnixgram("unixgram", &net.UnixAddr{Net: "unixgram", Name: "@dist/" + name})
}
