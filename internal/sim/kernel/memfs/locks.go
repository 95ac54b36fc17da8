//go:build linux && (amd64 || arm64)

package memfs

import (
	"slices"
	"syscall"

	"github.com/distkit/dist/internal/cluster/disk/durable"
	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// A LockKind is one of Linux's kinds of advisory lock.
type LockKind int

// The kinds. The last two conflict with each other.
const (
	Flock       LockKind = iota // flock(2)
	ProcessLock                 // F_SETLK
	FileLock                    // F_OFD_SETLK
)

// A Lock is a lock on a span of a file, or a request for one.
type Lock struct {
	Kind LockKind
	Type int // F_RDLCK, F_WRLCK or F_UNLCK
	durable.Span
	PID int // of the holder of a ProcessLock, and otherwise -1

	owner any // a *Caller or a *File
}

type locks struct {
	held    []Lock
	changed sched.Signal
}

func (l Lock) overlaps(other Lock) bool {
	return (l.Kind == Flock) == (other.Kind == Flock) && l.Off < other.End && other.Off < l.End
}

func (f *File) own(l Lock) Lock {
	l.owner = f
	l.PID = -1
	if l.Kind == ProcessLock {
		l.owner, l.PID = f.caller, f.caller.PID
	}
	return l
}

// Conflict returns a lock that keeps the file from getting l.
func (f *File) Conflict(l Lock) (Lock, bool) {
	l = f.own(l)
	for _, held := range f.Inode.locks.held {
		incompatible := l.Type != syscall.F_UNLCK && (held.Type == syscall.F_WRLCK || l.Type == syscall.F_WRLCK)
		if held.owner != l.owner && held.overlaps(l) && incompatible {
			return held, true
		}
	}
	return Lock{}, false
}

// Lock takes, converts or releases a lock.
func (f *File) Lock(l Lock, wait bool) syscall.Errno {
	l, all := f.own(l), &f.Inode.locks
	switch {
	case l.Kind == Flock: // its conversion is not atomic
		all.unlock(l)
	case l.Type == syscall.F_RDLCK && !f.readable():
		return syscall.EBADF
	case l.Type == syscall.F_WRLCK && !f.writable():
		return syscall.EBADF
	}
	for _, busy := f.Conflict(l); busy; _, busy = f.Conflict(l) {
		if !wait {
			return syscall.EAGAIN
		}
		f.Inode.fs.queue.Await(&all.changed, sched.Never)
	}
	if f.closed || f.caller.IsFenced { // during the wait, so nothing would release the lock
		return syscall.EBADF
	}
	all.unlock(l)
	if l.Type != syscall.F_UNLCK {
		all.held = append(all.held, l)
	}
	return 0
}

// unlock removes a span from the locks of its owner.
func (all *locks) unlock(l Lock) {
	var kept []Lock
	for _, held := range all.held {
		if held.owner != l.owner || !held.overlaps(l) {
			kept = append(kept, held)
			continue
		}
		below, above := held, held
		below.End, above.Off = l.Off, l.End
		kept = append(kept, below, above)
	}
	all.held = slices.DeleteFunc(kept, func(l Lock) bool { return l.Off >= l.End })
	all.changed.Broadcast()
}

func (all *locks) release(owner any) {
	all.held = slices.DeleteFunc(all.held, func(l Lock) bool { return l.owner == owner })
	all.changed.Broadcast()
}

// CloseDescriptor releases the process's locks on the file, as closing any of its descriptors does.
func (f *File) CloseDescriptor() { f.Inode.locks.release(f.caller) }

// Unlock releases all locks that were taken through the file, and leaves it open.
func (f *File) Unlock() {
	f.CloseDescriptor()
	f.Inode.locks.release(f)
}
