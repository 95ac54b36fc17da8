package relay

import (
	"encoding/binary"
	"net/netip"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/sockets"
)

// synOnly is a socket filter for IPv4 packets of TCP that passes the headers of connection requests.
var synOnly = []unix.SockFilter{
	{Code: unix.BPF_LDX | unix.BPF_B | unix.BPF_MSH},              // X = the size of the IP header
	{Code: unix.BPF_LD | unix.BPF_B | unix.BPF_IND, K: 13},        // TCP's flags
	{Code: unix.BPF_ALU | unix.BPF_AND | unix.BPF_K, K: 0x12},     // SYN and ACK
	{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: 2, Jf: 1}, // SYN alone?
	{Code: unix.BPF_RET | unix.BPF_K, K: 64},
	{Code: unix.BPF_RET | unix.BPF_K},
}

// A tap sees connection requests, or datagrams, that arrive from the container's network.
type tap struct {
	fd  int
	udp bool
}

// openTaps opens the taps, or returns none without CAP_NET_RAW. They stay open as long as the process lives.
func openTaps(own netip.Addr) (taps []tap) {
	device, err := interfaceOf(own)
	if err != nil {
		return nil
	}
	for _, protocol := range []int{unix.IPPROTO_TCP, unix.IPPROTO_UDP} {
		fd, err := unix.Socket(unix.AF_INET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, protocol)
		if err != nil {
			continue
		}
		if err = unix.BindToDevice(fd, device); err == nil && protocol == unix.IPPROTO_TCP {
			err = unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(synOnly)), Filter: &synOnly[0]})
		}
		if err != nil {
			unix.Close(fd)
			continue
		}
		taps = append(taps, tap{fd, protocol == unix.IPPROTO_UDP})
	}
	return taps
}

// wait returns when there is something to drain.
func (t tap) wait() { unix.Poll([]unix.PollFd{{Fd: int32(t.fd), Events: unix.POLLIN}}, -1) }

// drain calls f for each packet that has arrived.
func (t tap) drain(f func(sockets.Entry)) {
	for packet := make([]byte, 64); ; {
		n, _, err := unix.Recvfrom(t.fd, packet, unix.MSG_DONTWAIT)
		if err != nil {
			return
		}
		if ports := int(packet[0]&0xf) * 4; n >= ports+4 {
			f(sockets.Entry{
				UDP: t.udp, State: sockets.Arrived, Remote: netip.AddrPortFrom(netip.AddrFrom4([4]byte(packet[12:])), 0),
				Local: netip.AddrPortFrom(netip.AddrFrom4([4]byte(packet[16:])), binary.BigEndian.Uint16(packet[ports+2:])),
			})
		}
	}
}
