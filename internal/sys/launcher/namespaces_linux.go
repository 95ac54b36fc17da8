package launcher

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// Namespaces describes the new namespaces of a process. The zero value is none.
type Namespaces struct {
	flags        uintptr
	capabilities []uintptr
}

// Candidates returns the ways to create the namespaces in flags (CLONE_NEWNET and
// the like) and to hold the capabilities there, in the order in which to try them.
//
// Ordinary users need a user namespace. Root tries without one first, because it
// would lose privileges in it, such as giving files to other users.
func Candidates(flags uintptr, capabilities ...uintptr) []Namespaces {
	unprivileged := Namespaces{flags | unix.CLONE_NEWUSER, capabilities}
	if os.Geteuid() == 0 {
		return []Namespaces{{flags: flags}, unprivileged}
	}
	return []Namespaces{unprivileged}
}

// Apply makes a process with these attributes start in the namespaces.
func (n Namespaces) Apply(attr *syscall.SysProcAttr) {
	attr.Cloneflags |= n.flags
	if n.flags&unix.CLONE_NEWUSER == 0 {
		return
	}
	// The same ids as outside, so that the process still owns its files.
	attr.UidMappings = []syscall.SysProcIDMap{{ContainerID: os.Geteuid(), HostID: os.Geteuid(), Size: 1}}
	attr.GidMappings = []syscall.SysProcIDMap{{ContainerID: os.Getegid(), HostID: os.Getegid(), Size: 1}}
	attr.AmbientCaps = n.capabilities
}

// WithholdCapabilities keeps the programs that the calling thread executes from
// inheriting its capabilities. The thread keeps its own. The goroutine must be
// locked to its thread, as an init function is.
func WithholdCapabilities() error {
	err := unix.Prctl(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0)
	if os.Geteuid() == 0 {
		return err
	}
	// Best effort: the inheritable set matters only to files with capabilities.
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var data [2]unix.CapUserData
	if unix.Capget(&header, &data[0]) == nil {
		data[0].Inheritable, data[1].Inheritable = 0, 0
		unix.Capset(&header, &data[0])
	}
	return err
}

// Become switches this process to another user, for the program that it is about to execute.
func Become(user *syscall.Credential) error {
	groups := make([]int, len(user.Groups))
	for i, g := range user.Groups {
		groups[i] = int(g)
	}
	if err := syscall.Setgroups(groups); err != nil {
		return err
	}
	if err := syscall.Setgid(int(user.Gid)); err != nil {
		return err
	}
	return syscall.Setuid(int(user.Uid))
}
