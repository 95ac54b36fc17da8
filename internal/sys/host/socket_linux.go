package host

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"iter"
	"net/netip"
	"os"
	"strconv"
	"strings"

	"github.com/distkit/dist/internal/sys/procfs"
	"golang.org/x/sys/unix"
)

// A Socket describes a socket, as /proc/net does.
type Socket struct {
	Local, Remote netip.AddrPort
	State         string // "LISTEN", "TIME_WAIT", …; for UDP "CLOSE", or "ESTABLISHED" if it has one peer
	UID           int
	Inode         uint64 // 0 if no process has it open any more
}

var states = map[string]string{
	"01": "ESTABLISHED", "02": "SYN_SENT", "03": "SYN_RECV", "04": "FIN_WAIT1", "05": "FIN_WAIT2", "06": "TIME_WAIT",
	"07": "CLOSE", "08": "CLOSE_WAIT", "09": "LAST_ACK", "0A": "LISTEN", "0B": "CLOSING",
}

// Sockets yields the sockets in the network namespace of a process, from one of the kernel's tables: "tcp", "tcp6", "udp" or
// "udp6". In tcp and tcp6 the listeners come first, and very many other sockets may follow. An error ends the sequence.
func Sockets(pid int, table string) iter.Seq2[Socket, error] {
	return func(yield func(Socket, error) bool) {
		f, err := os.Open(procfs.Dir(pid) + "/net/" + table)
		if err != nil {
			yield(Socket{}, err)
			return
		}
		defer f.Close()
		lines := bufio.NewScanner(f)
		for lines.Scan() {
			if s, ok := parseSocket(lines.Text()); ok && !yield(s, nil) {
				return
			}
		}
		if err := lines.Err(); err != nil {
			yield(Socket{}, err)
		}
	}
}

// parseSocket reads a line such as
//
//	0: 0100007F:1F90 00000000:0000 0A 00000000:00000000 00:00000000 00000000  1000  0 12345 …
func parseSocket(line string) (s Socket, ok bool) {
	f := strings.Fields(line)
	if len(f) < 10 {
		return Socket{}, false
	}
	local, ok1 := parseAddr(f[1])
	remote, ok2 := parseAddr(f[2])
	uid, err1 := strconv.Atoi(f[7])
	inode, err2 := strconv.ParseUint(f[9], 10, 64)
	if !ok1 || !ok2 || err1 != nil || err2 != nil {
		return Socket{}, false
	}
	state := states[f[3]]
	if state == "" {
		state = "state " + f[3]
	}
	return Socket{local, remote, state, uid, inode}, true
}

// parseAddr reads an address as the kernel prints it: 32-bit words in native byte order, then the port.
func parseAddr(text string) (netip.AddrPort, bool) {
	words, port, _ := strings.Cut(text, ":")
	p, err1 := strconv.ParseUint(port, 16, 16)
	raw, err2 := hex.DecodeString(words)
	if err1 != nil || err2 != nil || len(raw)%4 != 0 {
		return netip.AddrPort{}, false
	}
	for i := 0; i < len(raw); i += 4 {
		binary.NativeEndian.PutUint32(raw[i:], binary.BigEndian.Uint32(raw[i:]))
	}
	addr, ok := netip.AddrFromSlice(raw)
	return netip.AddrPortFrom(addr, uint16(p)), ok
}

// OpenSockets returns the inodes of the sockets that a process has open. It is cheap enough to call for every process of the
// machine.
func OpenSockets(pid int) (inodes []uint64, err error) {
	d, err := os.Open(procfs.Dir(pid) + "/fd")
	if err != nil {
		return nil, err
	}
	defer d.Close()
	names, err := d.Readdirnames(-1)
	var buf [64]byte
	for _, name := range names {
		n, err := unix.Readlinkat(int(d.Fd()), name, buf[:])
		if err != nil {
			continue // it has been closed
		}
		if number, ok := bytes.CutPrefix(buf[:n], []byte("socket:[")); ok {
			if inode, err := strconv.ParseUint(string(bytes.TrimSuffix(number, []byte("]"))), 10, 64); err == nil {
				inodes = append(inodes, inode)
			}
		}
	}
	return inodes, err
}
