package node

import (
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/runtime/diagnostics"
)

// sockets returns this process's sockets by inode. An idle client connection
// counts as well as a listener: it is state a later test would find.
func sockets() []string {
	inodes, _ := host.OpenSockets(os.Getpid())
	return texts(inodes)
}

// describeSocket finds a socket's addresses, and whether it listens. A UDP socket without a peer does.
func describeSocket(inode string) (text string, listens bool) {
	for _, kind := range []string{"tcp", "tcp6", "udp", "udp6"} {
		for s, err := range host.Sockets(os.Getpid(), kind) {
			if err != nil || strconv.FormatUint(s.Inode, 10) != inode {
				continue
			}
			text = "socket " + kind + " " + s.Local.String()
			if s.Remote.Port() == 0 {
				return text + ", listening", true
			}
			return text + ", connected to " + s.Remote.String(), false
		}
	}
	return describeUnixSocket(inode)
}

// describeUnixSocket is describeSocket for a socket that is not in the tables of TCP and UDP. A connection that
// was reset is in no table at all.
func describeUnixSocket(inode string) (text string, listens bool) {
	const accepts, unconnected, datagrams = "00010000", "01", "0002"
	table, _ := os.ReadFile("/proc/self/net/unix")
	for line := range strings.Lines(string(table)) {
		f := strings.Fields(line) // Num RefCount Protocol Flags Type St Inode Path
		if len(f) < 7 || f[6] != inode {
			continue
		}
		text = strings.Join(append([]string{"socket unix"}, f[7:]...), " ")
		if f[3] == accepts || f[4] == datagrams && f[5] == unconnected {
			return text + ", listening", true
		}
		return text, false
	}
	return "socket " + inode, false
}

// forked grows when a child of this process has ended, and been waited for: it may
// have had children of its own, which are nobody's now.
func forked() int64 {
	var u unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_CHILDREN, &u); err != nil {
		return 0
	}
	return int64(u.Minflt)
}

// orphans returns, by id, all that this process's children have left behind. That
// takes longer than everything else at the end of a lease.
func orphans() []string { return texts(process.Inherited().Descendants()) }

// children returns this process's child processes by id.
func children() []string { return texts(host.Children(os.Getpid())) }

func texts[T any](ids []T) (all []string) {
	for _, id := range ids {
		all = append(all, fmt.Sprint(id))
	}
	return all
}

func describeChild(pid string) string {
	id, _ := strconv.Atoi(pid)
	return "process " + pid + " (" + diagnostics.CommandLine(host.Arguments(id)) + ")"
}
