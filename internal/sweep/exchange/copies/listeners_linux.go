package copies

import (
	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/procfs"
)

// listeningPorts returns the TCP ports on which this process accepts connections.
func listeningPorts() (ports []uint16) {
	open, _ := procfs.Numbers("/proc/self/fd")
	for _, fd := range open {
		if listens, _ := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_ACCEPTCONN); listens <= 0 {
			continue
		}
		switch name, _ := unix.Getsockname(fd); name := name.(type) {
		case *unix.SockaddrInet4:
			ports = append(ports, uint16(name.Port))
		case *unix.SockaddrInet6:
			ports = append(ports, uint16(name.Port))
		}
	}
	return ports
}
