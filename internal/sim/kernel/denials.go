//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"syscall"

	"github.com/distkit/dist/internal/sim/kernel/memfs"
	"github.com/distkit/dist/internal/sim/kernel/netstack"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file notes what the kernel denies or ignores only because it is a model. If a correct program fails, that is a likely cause.

// deny reports something that Linux might have granted: "netlink".
func (p *Process) deny(what string) { p.kernel.Denied(p.Host.Net.Name, what) }

// hiddenDirs would differ from run to run, or from machine to machine. They have only what the kernel puts there.
var hiddenDirs = []string{"/proc", "/sys", "/dev"}

// sharedMemoryDir is an ordinary directory, which begins empty.
const sharedMemoryDir = "/dev/shm"

// isCompleteDir reports whether a directory below hiddenDirs lacks nothing that Linux would have there.
func isCompleteDir(dir string) bool {
	return strings.HasPrefix(dir+"/", sharedMemoryDir+"/") || path.Base(dir) == "fd"
}

// noteMissing follows each lookup of a path, which may be relative to a directory.
func (p *Process) noteMissing(dir *memfs.Inode, name string, errno syscall.Errno) {
	if errno != unix.ENOENT && errno != unix.EROFS {
		return
	}
	if !path.IsAbs(name) {
		name = path.Join(dir.Path(), name)
	}
	if name = path.Clean(name); isCompleteDir(path.Dir(name)) {
		return
	}
	isHidden := slices.ContainsFunc(hiddenDirs, func(hidden string) bool { return strings.HasPrefix(name, hidden+"/") })
	if isHidden || p.kernel.FS.IsOutOfReach(name) { // tests look for docker.sock, and skip themselves without it
		p.deny("the file " + name)
	}
}

// noteOpen follows each call that has opened a file by a name.
func (p *Process) noteOpen(name string) {
	if name == p.command.Executable || name == "/proc/self/exe" {
		p.deny("the contents of its executable")
	}
}

// lacks is for a feature that programs may do without. With the error 0, the call is ignored.
func lacks(feature string, errno syscall.Errno) call {
	return func(p *Process, _ Args) (int, syscall.Errno) {
		p.deny(feature)
		return 0, errno
	}
}

func (p *Process) denyOption(o netstack.Option) {
	p.deny(fmt.Sprintf("the socket option %d of level %d", o.Name, o.Level))
}

// noteListener follows each call of listen.
func (t target) noteListener() {
	k, port := t.process.kernel, t.socket.Local.IP.Port()
	if i, has := slices.BinarySearch(k.listened, port); k.DeniesServers && !has {
		k.listened = slices.Insert(k.listened, i, port)
	}
}

// noteDestination precedes a dial or a datagram to an address that the program has named.
func (t target) noteDestination(to netstack.Addr) {
	if t.socket.IsInternet() && t.socket.IsOutside(to.IP) {
		t.process.deny("the address " + to.IP.String())
	}
}

// noteDial precedes each call of connect.
func (t target) noteDial(to netstack.Addr) {
	k := t.process.kernel
	if _, has := slices.BinarySearch(k.listened, to.IP.Port()); k.DeniesServers && k.clusters == 0 && !has && t.socket.Protocol() == unix.IPPROTO_TCP {
		t.process.deny("a server at " + to.IP.String())
	}
}

// getppid names a process that does not exist.
func getppid(p *Process, _ Args) (int, syscall.Errno) {
	p.deny("the parent process")
	return 1, 0
}
