//go:build linux && (amd64 || arm64)

package kernel

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/disk/durable"
	"github.com/distkit/dist/internal/sim/kernel/memfs"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file has the calls that take a path.

// cwd is the argument AT_FDCWD.
var cwd = Arg{Word: unix.AT_FDCWD & math.MaxUint32}

// base returns the directory that a path is relative to.
func (p *Process) base(dirfd Arg, name string) (*memfs.Inode, syscall.Errno) {
	switch d := p.descriptor(dirfd.int()); {
	case dirfd.int() == unix.AT_FDCWD, strings.HasPrefix(name, "/"):
		return p.dir, 0
	case d == nil:
		return nil, unix.EBADF
	case d.file == nil:
		return nil, unix.ENOTDIR
	default:
		return d.file.Inode, 0
	}
}

// entry resolves a path without following a symbolic link at its end.
func (p *Process) entry(dirfd, path Arg) (memfs.Entry, syscall.Errno) {
	name := path.string()
	dir, errno := p.base(dirfd, name)
	if errno != 0 {
		return memfs.Entry{}, errno
	}
	return p.view.Resolve(dir, name, false)
}

// lookup resolves a path that has to exist. flags are those of fstatat(2).
func (p *Process) lookup(dirfd, path Arg, flags int) (memfs.Dentry, syscall.Errno) {
	name := path.string()
	dir, errno := p.base(dirfd, name)
	refersToDirfd := path.isNil() || (name == "" && flags&unix.AT_EMPTY_PATH != 0)
	switch {
	case errno != 0:
		return memfs.Dentry{}, errno
	case refersToDirfd && dirfd.int() == unix.AT_FDCWD:
		return dir.Dentry(), 0
	case refersToDirfd:
		return p.descriptor(dirfd.int()).file.Dentry, 0
	}
	d, errno := p.view.LookupDentry(dir, name, flags&unix.AT_SYMLINK_NOFOLLOW == 0)
	p.noteMissing(dir, name, errno)
	return d, errno
}

func openat(p *Process, a Args) (int, syscall.Errno) {
	name := a[1].string()
	dir, errno := p.base(a[0], name)
	if errno != 0 {
		return 0, errno
	}
	fd, errno := p.open(dir, name, a[2].int(), uint32(a[3].Word))
	p.noteMissing(dir, name, errno)
	return fd, errno
}

func (p *Process) open(dir *memfs.Inode, name string, flags int, mode uint32) (int, syscall.Errno) {
	switch standard := p.descriptor(slices.Index([]string{"/dev/stdin", "/dev/stdout", "/dev/stderr"}, name)); {
	case standard != nil:
		return p.duplicate(standard.description, 0, flags&unix.O_CLOEXEC != 0), 0
	case flags&unix.O_TMPFILE == unix.O_TMPFILE:
		p.deny("O_TMPFILE")
		return 0, unix.EOPNOTSUPP
	case p.isFenced() && flags&(unix.O_ACCMODE|unix.O_CREAT|unix.O_TRUNC) != 0:
		return p.openFenced()
	}
	if flags&unix.O_PATH != 0 {
		flags &= unix.O_PATH | unix.O_CLOEXEC | unix.O_DIRECTORY | unix.O_NOFOLLOW
	}
	const exclusive = unix.O_CREAT | unix.O_EXCL
	follow := flags&unix.O_NOFOLLOW == 0 && flags&exclusive != exclusive
	if strings.HasSuffix(name, "/") {
		follow = flags&unix.O_CREAT == 0
	}
	e, errno := p.view.Resolve(dir, name, follow)
	if errno != 0 {
		return 0, errno
	}
	f, errno := p.files.Open(e, flags, mode&0o7777&^p.umask)
	if errno != 0 {
		return 0, errno
	}
	if f.Inode.Is(unix.S_IFIFO) && flags&unix.O_PATH == 0 {
		f.Close()
		return p.openFIFO(f.Inode, flags)
	}
	p.noteOpen(name)
	return p.install(&description{file: f}, flags), 0
}

// mknodat cannot create devices.
func mknodat(p *Process, a Args) (int, syscall.Errno) {
	mode := uint32(a[2].Word)
	kind := cmp.Or(mode&unix.S_IFMT, unix.S_IFREG)
	if kind != unix.S_IFREG && kind != unix.S_IFIFO && kind != unix.S_IFSOCK {
		return 0, Unsupported
	}
	e, errno := p.entry(a[0], a[1])
	if errno == 0 {
		_, errno = p.files.Create(e, kind|mode&0o7777&^p.umask, "")
	}
	return 0, errno
}

func mkdirat(p *Process, a Args) (int, syscall.Errno) {
	e, errno := p.entry(a[0], a[1])
	if errno == 0 {
		_, errno = p.files.Create(e, unix.S_IFDIR|uint32(a[2].Word)&0o1777&^p.umask, "")
	}
	if errno == unix.EROFS { // a control group, most likely
		p.deny("new directories in /proc and /sys")
	}
	return 0, errno
}

func symlinkat(p *Process, a Args) (int, syscall.Errno) {
	target := a[0].string()
	if target == "" {
		return 0, unix.ENOENT
	}
	e, errno := p.entry(a[1], a[2])
	if errno == 0 {
		_, errno = p.files.Create(e, unix.S_IFLNK|0o777, target)
	}
	return 0, errno
}

func linkat(p *Process, a Args) (int, syscall.Errno) {
	flags := a[4].int()
	if flags&unix.AT_SYMLINK_FOLLOW == 0 {
		flags |= unix.AT_SYMLINK_NOFOLLOW
	}
	old, oldErrno := p.lookup(a[0], a[1], flags)
	e, newErrno := p.entry(a[2], a[3])
	if errno := cmp.Or(oldErrno, newErrno); errno != 0 {
		return 0, errno
	}
	return 0, p.files.Link(old.Inode, e)
}

func unlinkat(p *Process, a Args) (int, syscall.Errno) {
	e, errno := p.entry(a[0], a[1])
	if errno != 0 {
		return 0, errno
	}
	return 0, p.files.Remove(e, a[2].int()&unix.AT_REMOVEDIR != 0)
}

func renameat(p *Process, a Args) (int, syscall.Errno) {
	return renameat2(p, Args{a[0], a[1], a[2], a[3]})
}

func renameat2(p *Process, a Args) (int, syscall.Errno) {
	from, oldErrno := p.entry(a[0], a[1])
	to, newErrno := p.entry(a[2], a[3])
	if errno := cmp.Or(oldErrno, newErrno); errno != 0 {
		return 0, errno
	}
	return 0, p.files.Rename(from, to, a[4].int())
}

func readlinkat(p *Process, a Args) (int, syscall.Errno) {
	b := array[byte](a[2], a[3])
	if len(b) == 0 {
		return 0, unix.EINVAL
	}
	switch d, errno := p.lookup(a[0], a[1], unix.AT_SYMLINK_NOFOLLOW); {
	case errno != 0:
		return 0, errno
	case !d.Inode.Is(unix.S_IFLNK):
		return 0, unix.EINVAL
	default:
		return copy(b, d.Inode.Target), 0
	}
}

func getcwd(p *Process, a Args) (int, syscall.Errno) {
	switch b, name := array[byte](a[0], a[1]), p.dir.Path(); {
	case name == "":
		return 0, unix.ENOENT
	case len(name) >= len(b):
		return 0, unix.ERANGE
	default:
		return copy(b, name+"\x00"), 0
	}
}

// An inodeCall is a call that several system calls share, which name its inode in different ways. It gets the argument
// that follows the name.
type inodeCall func(*Process, memfs.Dentry, Arg) syscall.Errno

const noFlags = -1

// byName is for a directory and a path. flagsAt is the index of the argument with the flags of fstatat(2), or noFlags.
func byName(f inodeCall, flagsAt int) call {
	return func(p *Process, a Args) (int, syscall.Errno) {
		flags := 0
		if flagsAt != noFlags {
			flags = a[flagsAt].int()
		}
		d, errno := p.lookup(a[0], a[1], flags)
		if errno != 0 {
			return 0, errno
		}
		return 0, f(p, d, a[2])
	}
}

func byPath(f inodeCall) call {
	named := byName(f, noFlags)
	return func(p *Process, a Args) (int, syscall.Errno) { return named(p, Args{cwd, a[0], a[1]}) }
}

func byDescriptor(f inodeCall) call {
	return onDescriptor(func(t target, a Args) (int, syscall.Errno) {
		if t.file != nil {
			return 0, f(t.process, t.file.Dentry, a[1])
		}
		return 0, f(t.process, t.process.inodeOf(t.description).Dentry(), a[1])
	})
}

func stat(p *Process, d memfs.Dentry, result Arg) syscall.Errno {
	n := d.Inode
	size, allocated := n.Usage()
	if n.Is(unix.S_IFLNK) {
		size = int64(len(n.Target))
	} else if n.IsDir() && !n.IsGenerated() {
		size = durable.BlockSize
	}
	modified := syscall.NsecToTimespec(p.kernel.Queue.Epoch.Add(n.ReadModified()).UnixNano())
	*at[unix.Stat_t](result) = unix.Stat_t{
		Dev: 1, Ino: n.Number, Nlink: linkCount(n.Links()), Mode: n.Mode, Uid: uint32(p.kernel.uid), Gid: uint32(p.kernel.gid),
		Size: size, Blksize: durable.BlockSize, Blocks: allocated / durable.SectorSize, Atim: modified, Mtim: modified, Ctim: modified,
	}
	return 0
}

func statfs(p *Process, d memfs.Dentry, result Arg) syscall.Errno {
	const blocks = 100 << 30 / durable.BlockSize
	st := unix.Statfs_t{Type: unix.EXT4_SUPER_MAGIC, Bsize: durable.BlockSize, Frsize: durable.BlockSize, Blocks: blocks, Files: blocks, Ffree: blocks, Namelen: unix.NAME_MAX}
	if m := mountOf(d.Inode); m.point != "/" {
		st = unix.Statfs_t{Type: m.magic, Bsize: st.Bsize, Frsize: st.Frsize, Namelen: st.Namelen}
	} else if !p.files.IsFull(d.Inode) {
		st.Bfree, st.Bavail = blocks, blocks
	}
	*at[unix.Statfs_t](result) = st
	return 0
}

func chmod(p *Process, d memfs.Dentry, mode Arg) syscall.Errno {
	return p.files.Chmod(d, uint32(mode.Word)&0o7777)
}

func chown(p *Process, d memfs.Dentry, _ Arg) syscall.Errno { return p.files.Chown(d) }

func utimens(p *Process, d memfs.Dentry, times Arg) syscall.Errno {
	if errno := p.files.ChangeAttributes(d.Inode); errno != 0 {
		return errno
	}
	access, modified := unix.Timespec{Nsec: unix.UTIME_NOW}, unix.Timespec{Nsec: unix.UTIME_NOW}
	if t := at[[2]unix.Timespec](times); t != nil {
		access, modified = t[0], t[1]
	}
	setsAccess := access.Nsec != unix.UTIME_OMIT
	if setsAccess && access != modified {
		p.deny("the access time of a file")
	}
	switch modified.Nsec {
	case unix.UTIME_OMIT:
	case unix.UTIME_NOW:
		d.SetModified(p.kernel.FS.Now(), setsAccess)
	default:
		d.SetModified(time.Duration(modified.Nano()-p.kernel.Queue.Epoch.UnixNano()), setsAccess)
	}
	return 0
}

func truncate(p *Process, d memfs.Dentry, size Arg) syscall.Errno {
	return p.files.Truncate(d, size.int64())
}

func chdir(p *Process, d memfs.Dentry, _ Arg) syscall.Errno {
	n := d.Inode
	if !n.IsDir() {
		return unix.ENOTDIR
	}
	if errno := p.permit(n, unix.X_OK); errno != 0 {
		return errno
	}
	p.dir = n
	return 0
}
