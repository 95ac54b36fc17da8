//go:build linux && (amd64 || arm64)

package kernel

import (
	"encoding/binary"
	"io"
	"math"
	"syscall"

	"github.com/distkit/dist/internal/cluster/disk/durable"
	"github.com/distkit/dist/internal/sim/kernel/memfs"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file has the calls on open files.

// onFile is like onDescriptor. For a socket, the call fails with an error.
func onFile(f func(target, Args) (int, syscall.Errno), errno syscall.Errno) call {
	return onDescriptor(func(t target, a Args) (int, syscall.Errno) {
		if t.file == nil {
			return 0, errno
		}
		if t.isPath() {
			return 0, unix.EBADF
		}
		return f(t, a)
	})
}

func lseek(t target, a Args) (int, syscall.Errno) {
	offset, errno := t.file.SetOffset(a[1].int64(), a[2].int())
	return int(offset), errno
}

func (t target) sync(dataOnly bool) (int, syscall.Errno) {
	t.noteStore(true)
	return 0, t.file.Sync(dataOnly)
}

func fsync(t target, _ Args) (int, syscall.Errno)     { return t.sync(false) }
func fdatasync(t target, _ Args) (int, syscall.Errno) { return t.sync(true) }
func ftruncate(t target, a Args) (int, syscall.Errno) { return 0, t.file.Truncate(a[1].int64()) }

func fallocate(t target, a Args) (int, syscall.Errno) {
	return 0, t.file.Allocate(uint32(a[1].Word), a[2].int64(), a[3].int64())
}

func syncDisk(p *Process, _ Args) (int, syscall.Errno) { return 0, p.files.SyncDisk() }

func getdents(t target, a Args) (int, syscall.Errno) {
	const header = 19 // of struct linux_dirent64
	var entries []byte
	room, full := a[2].int(), false
	errno := t.file.ReadDir(func(name string, n *memfs.Inode, next int64) bool {
		entry := make([]byte, (header+len(name)+8)&^7)
		if full = len(entries)+len(entry) > room; full {
			return false
		}
		binary.LittleEndian.PutUint64(entry, n.Number)
		binary.LittleEndian.PutUint64(entry[8:], uint64(next))
		binary.LittleEndian.PutUint16(entry[16:], uint16(len(entry)))
		entry[18] = byte(n.Mode >> 12)
		copy(entry[header:], name)
		entries = append(entries, entry...)
		return true
	})
	if full && entries == nil {
		return 0, unix.EINVAL
	}
	return copy(array[byte](a[1], a[2]), entries), errno
}

func flock(t target, a Args) (int, syscall.Errno) {
	l := memfs.Lock{Kind: memfs.Flock, Span: durable.WholeFile}
	switch a[1].int() &^ unix.LOCK_NB {
	case unix.LOCK_SH:
		l.Type = unix.F_RDLCK
	case unix.LOCK_EX:
		l.Type = unix.F_WRLCK
	case unix.LOCK_UN:
		l.Type = unix.F_UNLCK
	default:
		return 0, unix.EINVAL
	}
	return 0, t.file.Lock(l, a[1].int()&unix.LOCK_NB == 0)
}

// lockRange executes F_GETLK, F_SETLK or F_SETLKW.
func (t target) lockRange(kind memfs.LockKind, command int, request *unix.Flock_t) syscall.Errno {
	if t.file == nil {
		return unix.EINVAL
	}
	if t.isPath() {
		return unix.EBADF
	}
	var base int64
	switch request.Whence {
	case io.SeekCurrent:
		base, _ = t.file.SetOffset(0, io.SeekCurrent)
	case io.SeekEnd:
		base, _ = t.file.Inode.Usage()
	}
	l := memfs.Lock{Kind: kind, Type: int(request.Type)}
	l.Off, l.End = base+request.Start+min(request.Len, 0), base+request.Start+max(request.Len, 0)
	if request.Len == 0 {
		l.End = math.MaxInt64
	}
	if l.Off < 0 || l.Type < unix.F_RDLCK || l.Type > unix.F_UNLCK {
		return unix.EINVAL
	}
	if command != unix.F_GETLK {
		return t.file.Lock(l, command == unix.F_SETLKW)
	}
	request.Type = unix.F_UNLCK
	if held, ok := t.file.Conflict(l); ok {
		*request = unix.Flock_t{Type: int16(held.Type), Start: held.Off, Pid: int32(held.PID)}
		if held.End != math.MaxInt64 {
			request.Len = held.End - held.Off
		}
	}
	return 0
}
