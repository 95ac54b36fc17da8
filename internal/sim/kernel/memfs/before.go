//go:build linux && (amd64 || arm64)

package memfs

import (
	"path"
	"slices"
	"strings"
	"syscall"
	"unsafe"

	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file keeps from a trial what the same tests do to the machine's files, as they run on real Go beside it. What they create is
// hidden. What they overwrite or remove cannot be brought back, so the trial only notes that it may have met that.

// Before asks for the machine's files as they were at some moment.
type Before struct {
	Time   int64    // in Unix nanoseconds; 0 for the present
	Except []string // files and directories that stay visible, with all that they contain
}

// applies reports whether a real file is meant.
func (b Before) applies(name string) bool {
	isWithin := func(inner, outer string) bool {
		return strings.HasPrefix(inner+"/", strings.TrimSuffix(outer, "/")+"/")
	}
	return b.Time != 0 && !slices.ContainsFunc(b.Except, func(other string) bool { return isWithin(name, other) || isWithin(other, name) })
}

// lstat reports whether a real file exists for the simulation. Its system calls have to reach Linux.
func (fs *FS) lstat(name string, st *syscall.Stat_t) (exists bool) {
	exists = syscall.Lstat(name, st) == nil
	switch {
	case !fs.Before.applies(name):
	case !exists:
		fs.noteChangeOf(path.Dir(name))
	case st.Ctim.Nano() < fs.Before.Time:
	case birthOf(name) >= fs.Before.Time:
		fs.Hidden, fs.HasSeenChange = append(fs.Hidden, name), true
		return false
	case st.Mode&syscall.S_IFMT != syscall.S_IFDIR: // whose entries count only if they are read or missed
		fs.HasSeenChange = true
	}
	return exists
}

// noteChangeOf sets HasSeenChange if a real file has changed, or is gone. Its system calls have to reach Linux.
func (fs *FS) noteChangeOf(name string) {
	var st syscall.Stat_t
	if fs.Before.Time != 0 && !fs.HasSeenChange {
		fs.HasSeenChange = syscall.Lstat(name, &st) != nil || st.Ctim.Nano() >= fs.Before.Time
	}
}

// birthOf returns when a real file was created, in Unix nanoseconds; 0 if its file system does not say.
func birthOf(name string) int64 {
	var st unix.Statx_t
	text, err := syscall.BytePtrFromString(name)
	if err != nil {
		return 0
	}
	const anyDirectory = 0 // the name is absolute
	_, _, errno := syscall.Syscall6(unix.SYS_STATX, anyDirectory, uintptr(unsafe.Pointer(text)), unix.AT_SYMLINK_NOFOLLOW, unix.STATX_BTIME, uintptr(unsafe.Pointer(&st)), 0)
	if errno != 0 || st.Mask&unix.STATX_BTIME == 0 {
		return 0
	}
	return st.Btime.Sec*1e9 + int64(st.Btime.Nsec)
}
