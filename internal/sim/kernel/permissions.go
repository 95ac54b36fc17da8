//go:build linux && (amd64 || arm64)

package kernel

import (
	"syscall"

	"github.com/distkit/dist/internal/sim/kernel/memfs"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file has the permissions of files. A simulation has one user, the real one, who owns all files.

// permit implements memfs.Guard.
//
// The files of the machine's other users count as the user's too, so that a node can keep its data at a path such as /var/lib.
// Linux would not allow that, so it is reported.
func (p *Process) permit(n *memfs.Inode, access uint32) syscall.Errno {
	const ownerShift = 6
	switch {
	case p.kernel.uid == 0, n.IsGenerated():
	case access&^(n.Mode>>ownerShift) != 0:
		return unix.EACCES
	case access&n.Withheld != 0:
		p.deny("the permissions of " + n.Path() + ", which belongs to another user")
	}
	return 0
}

func access(p *Process, d memfs.Dentry, mode Arg) syscall.Errno {
	const all = unix.R_OK | unix.W_OK | unix.X_OK
	n := d.Inode
	switch {
	case mode.int()&^all != 0:
		return unix.EINVAL
	case mode.int()&unix.X_OK != 0 && n.Mode&0o111 == 0 && !n.IsDir(): // even for root
		return unix.EACCES
	}
	return p.permit(n, uint32(mode.int()))
}

// keepsOwner wraps a form of chown(2), whose arguments have the user at an index, and then the group.
func keepsOwner(chown call, userAt int) call {
	return func(p *Process, a Args) (int, syscall.Errno) {
		changes := func(id Arg, current int) bool { return id.int() != -1 && id.int() != current }
		changesUser := changes(a[userAt], p.kernel.uid)
		switch _, errno := chown(p, a); {
		case errno != 0:
			return 0, errno
		case changesUser && p.kernel.uid != 0:
			return 0, unix.EPERM
		case changesUser, changes(a[userAt+1], p.kernel.gid):
			p.deny("the owners of files")
		}
		return 0, 0
	}
}
