package sockets

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// States is a set of TCP states. A connected UDP socket is Established.
type States uint32

// The states, numbered as in the kernel's tcp_states.h.
const (
	Established States = 1 << 1
	SynSent     States = 1 << 2
	FinWait     States = 1<<4 | 1<<5
	TimeWait    States = 1 << 6
	LastAck     States = 1 << 9
	Closing     States = 1 << 11
	CloseWait   States = 1 << 8
	Listen      States = 1 << 10
)

// A Socket is one end of a connection, or a listener. IPv4-mapped addresses are unmapped.
type Socket struct {
	Local, Remote netip.AddrPort
	State         States
	Inode         uint32 // 0 if no process has it open: closed, or not accepted yet

	// KeepAlive says that TCP's keep-alive timer is running. The kernel hides it while the socket has unacknowledged data.
	KeepAlive    bool
	KeepAliveDue time.Duration // until the timer expires; it sends a probe only if the connection has been idle
	Probes       int           // unanswered keep-alive probes
}

// A Diag is a connection to the kernel. It is safe for concurrent use.
type Diag struct {
	mu  sync.Mutex
	fd  int // -1 after Close
	seq uint32
	buf [32 << 10]byte // the kernel sends no more at once
}

// Open returns a Diag, which takes one file descriptor.
func Open() (*Diag, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return nil, fmt.Errorf("open the kernel's socket table (sock_diag): %w", os.NewSyscallError("socket", err))
	}
	// Linux answers during the request; the timeout is for emulations that never answer.
	if err := unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &unix.Timeval{Sec: 1}); err != nil {
		unix.Close(fd)
		return nil, os.NewSyscallError("setsockopt", err)
	}
	return &Diag{fd: fd}, nil
}

// Close releases the descriptor. Later queries return os.ErrClosed.
func (d *Diag) Close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.fd >= 0 {
		unix.Close(d.fd)
	}
	d.fd = -1
}

// request is struct inet_diag_req_v2 after its netlink header.
type request struct {
	unix.NlMsghdr
	family, protocol, _, _ uint8
	states                 States
	sport, dport           [2]byte // big endian
	src, dst               [16]byte
	_                      uint32
	cookie                 [2]uint32
}

// Lookup returns the socket that would receive a packet sent from remote to local, or the zero
// Socket. With a zero remote, that is a listener or an unconnected UDP socket. protocol is
// IPPROTO_TCP or IPPROTO_UDP.
func (d *Diag) Lookup(protocol uint8, local, remote netip.AddrPort) (Socket, error) {
	r := request{family: unix.AF_INET, protocol: protocol, states: ^States(0), cookie: [2]uint32{^uint32(0), ^uint32(0)}}
	if local.Addr().Unmap().Is6() {
		r.family = unix.AF_INET6
	}
	if protocol == unix.IPPROTO_UDP { // the kernel swaps them, for historical reasons
		local, remote = remote, local
	}
	binary.BigEndian.PutUint16(r.sport[:], local.Port())
	binary.BigEndian.PutUint16(r.dport[:], remote.Port())
	copy(r.src[:], local.Addr().Unmap().AsSlice())
	copy(r.dst[:], remote.Addr().Unmap().AsSlice())
	found, err := d.query(r)
	if len(found) == 0 {
		return Socket{}, err
	}
	return found[0], nil
}

// List returns the IPv4 and IPv6 sockets that are in one of the states and have the given local port, or any port if port is 0.
// The result is empty if the kernel cannot report on the protocol.
func (d *Diag) List(protocol uint8, states States, port uint16) (all []Socket, err error) {
	for _, family := range []uint8{unix.AF_INET, unix.AF_INET6} {
		r := request{family: family, protocol: protocol, states: states}
		r.Flags = unix.NLM_F_DUMP
		binary.BigEndian.PutUint16(r.sport[:], port)
		found, err := d.query(r)
		if err != nil && family == unix.AF_INET { // IPv6 is optional
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

func (d *Diag) query(r request) (found []Socket, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.fd < 0 {
		return nil, os.ErrClosed
	}
	d.seq++
	r.NlMsghdr = unix.NlMsghdr{Len: uint32(unsafe.Sizeof(r)), Type: unix.SOCK_DIAG_BY_FAMILY, Flags: r.Flags | unix.NLM_F_REQUEST, Seq: d.seq}
	if err := unix.Sendto(d.fd, unsafe.Slice((*byte)(unsafe.Pointer(&r)), r.Len), 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return nil, os.NewSyscallError("sendto", err)
	}
	for {
		n, _, err := unix.Recvfrom(d.fd, d.buf[:], 0)
		if err == unix.EINTR {
			continue
		}
		if err != nil {
			return nil, os.NewSyscallError("recvfrom", err)
		}
		messages, err := syscall.ParseNetlinkMessage(d.buf[:n])
		if err != nil {
			return nil, fmt.Errorf("query sockets: %w", err)
		}
		for _, m := range messages {
			switch {
			case m.Header.Seq != d.seq: // answers a query that timed out
			case m.Header.Type == unix.NLMSG_DONE:
				return found, nil
			case m.Header.Type == unix.NLMSG_ERROR && len(m.Data) >= 4:
				if errno := unix.Errno(-int32(binary.NativeEndian.Uint32(m.Data))); errno != unix.ENOENT {
					return nil, fmt.Errorf("query sockets: %w", errno)
				}
				return nil, nil
			case len(m.Data) < messageSize:
				return nil, errors.New("query sockets: the kernel's answer is truncated")
			default:
				if found = append(found, parse(m.Data)); r.Flags&unix.NLM_F_DUMP == 0 {
					return found, nil
				}
			}
		}
	}
}

const messageSize = 72

// parse reads a struct inet_diag_msg.
func parse(b []byte) Socket {
	end := func(port, host int) netip.AddrPort {
		addr := netip.AddrFrom4([4]byte(b[host:]))
		if b[0] == unix.AF_INET6 {
			addr = netip.AddrFrom16([16]byte(b[host:])).Unmap()
		}
		return netip.AddrPortFrom(addr, binary.BigEndian.Uint16(b[port:]))
	}
	s := Socket{Local: end(4, 8), Remote: end(6, 24), State: 1 << b[1], Inode: binary.NativeEndian.Uint32(b[68:])}
	const keepAliveTimer = 2 // see idiag_timer in sock_diag(7)
	if b[2] == keepAliveTimer {
		s.KeepAlive = true
		s.KeepAliveDue = time.Duration(binary.NativeEndian.Uint32(b[52:])) * time.Millisecond
		s.Probes = int(b[3])
	}
	return s
}
