package fusefs

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// The test and the commands of Exec use the plain directory, so the node's file locks are taken
// there. Each lock owner gets its own open file, with flock or OFD locks on it; POSIX locks would
// all belong to this one server process. FUSE does not forward locks on directories.

// locks holds the file locks of one connection.
type locks struct {
	mu      sync.Mutex
	holders map[*inode][]*holder
	waiting map[*fuse.LkIn]*holder // blocked requests
	freed   chan struct{}          // closed when a lock may have become free; nil if no request is waiting
	ended   bool
}

// A holder is an owner of locks on one file.
type holder struct {
	n       *inode
	owner   uint64 // a process, or an open file for OFD locks and flock; the kernel does not say which
	flock   bool
	handle  uint64 // the file handle of its last lock request
	pid     uint32
	fd      int
	closing time.Time // when a descriptor of handle was last closed
}

const (
	// lockPoll is how often a blocked request tries again, for locks that are held outside the node. A
	// blocking call could not be interrupted.
	lockPoll = 5 * time.Millisecond
	// releaseTime is how long a request waits for a conflicting open file to be released, after one of
	// that file's descriptors was closed. The kernel reports the last close only after close(2) has
	// returned.
	releaseTime = 500 * time.Millisecond
)

func (c *connection) GetLk(cancel <-chan struct{}, in *fuse.LkIn, out *fuse.LkOut) fuse.Status {
	return c.lock(cancel, in, false, func(h *holder) (busy bool, err error) {
		var lock syscall.Flock_t
		in.Lk.ToFlockT(&lock)
		if err := syscall.FcntlFlock(uintptr(h.fd), unix.F_OFD_GETLK, &lock); err != nil {
			return false, err
		}
		lock.Pid = max(lock.Pid, 0)
		out.Lk.FromFlockT(&lock)
		if busy = lock.Type != unix.F_UNLCK; busy && lock.Pid == 0 {
			if others := c.locks.blockers(h, in.Lk); len(others) > 0 {
				out.Lk.Pid = others[0].pid
			}
		}
		return busy, nil
	})
}

func (c *connection) SetLk(cancel <-chan struct{}, in *fuse.LkIn) fuse.Status {
	return c.setLock(cancel, in, false)
}

func (c *connection) SetLkw(cancel <-chan struct{}, in *fuse.LkIn) fuse.Status {
	return c.setLock(cancel, in, true)
}

func (c *connection) setLock(cancel <-chan struct{}, in *fuse.LkIn, block bool) fuse.Status {
	return c.lock(cancel, in, block, func(h *holder) (busy bool, err error) {
		if h.flock {
			how := [...]int{unix.F_RDLCK: unix.LOCK_SH, unix.F_WRLCK: unix.LOCK_EX, unix.F_UNLCK: unix.LOCK_UN}[in.Lk.Typ]
			err = unix.Flock(h.fd, how|unix.LOCK_NB)
		} else {
			var lock syscall.Flock_t
			in.Lk.ToFlockT(&lock)
			err = syscall.FcntlFlock(uintptr(h.fd), unix.F_OFD_SETLK, &lock)
		}
		if err == nil {
			h.pid = cmp.Or(in.Lk.Pid, h.pid)
			c.locks.wake()
		}
		return err == unix.EAGAIN, err
	})
}

// lock calls try, with c.locks.mu held, until no other lock conflicts. Unless block is set, it
// waits only for locks whose release may be under way.
func (c *connection) lock(cancel <-chan struct{}, in *fuse.LkIn, block bool, try func(*holder) (busy bool, err error)) fuse.Status {
	l, n := &c.locks, c.file(in.Fh).n
	if !block {
		cancel = nil // such a call does not fail with EINTR
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	defer delete(l.waiting, in)
	begin := time.Now()
	mayBeClosed := func(h *holder) bool { return time.Since(h.closing) < releaseTime && time.Since(begin) < releaseTime }
	for {
		h, err := l.holder(n, in, mayBeClosed)
		if err != nil {
			return fuse.ToStatus(err)
		}
		if h != nil {
			busy, err := try(h)
			if !busy || !block && !slices.ContainsFunc(l.holders[n], func(o *holder) bool { return o != h && mayBeClosed(o) }) {
				return fuse.ToStatus(err)
			}
			if block && l.waiting[in] == nil && !h.flock && l.deadlocks(h, in) {
				return fuse.Status(unix.EDEADLK)
			}
			if block {
				l.waiting[in] = h
			}
		}
		if !l.wait(cancel) {
			return fuse.EINTR
		}
	}
}

// holder returns the owner of a request's locks, or nil if the request must wait until an earlier
// owner with the same ID is released.
func (l *locks) holder(n *inode, in *fuse.LkIn, mayBeClosed func(*holder) bool) (*holder, error) {
	if l.ended {
		return nil, unix.ENOLCK
	}
	flock := in.LkFlags&fuse.FUSE_LK_FLOCK != 0
	for _, h := range l.holders[n] {
		switch {
		case h.owner != in.Owner || h.flock != flock || flock && h.handle != in.Fh:
			continue
		case h.handle == in.Fh:
		case mayBeClosed(h): // the kernel reuses the id of an open file at once
			return nil, nil
		}
		h.handle = in.Fh
		return h, nil
	}
	// A write lock needs a descriptor for writing, which the same owner may ask for later.
	fd, err := -1, error(unix.EACCES)
	if !flock {
		fd, err = n.open(unix.O_RDWR)
	}
	if err != nil && (flock || in.Lk.Typ != unix.F_WRLCK) {
		fd, err = n.open(unix.O_RDONLY)
	}
	if err != nil {
		fd, err = n.forceOpen()
	}
	if err != nil {
		return nil, err
	}
	h := &holder{n: n, owner: in.Owner, flock: flock, handle: in.Fh, fd: fd}
	l.holders[n] = append(l.holders[n], h)
	return h, nil
}

// wait releases l.mu until another try is worthwhile. It returns false if the caller was interrupted.
func (l *locks) wait(cancel <-chan struct{}) bool {
	if l.freed == nil {
		l.freed = make(chan struct{})
	}
	freed := l.freed
	l.mu.Unlock()
	defer l.mu.Lock()
	select {
	case <-cancel:
		return false
	case <-freed:
	case <-time.After(lockPoll):
	}
	return true
}

func (l *locks) wake() {
	if l.freed != nil {
		close(l.freed)
		l.freed = nil
	}
}

// blockers returns the other holders whose byte ranges conflict with a lock.
func (l *locks) blockers(h *holder, want fuse.FileLock) (all []*holder) {
	for _, o := range l.holders[h.n] {
		if o == h || o.flock {
			continue
		}
		info, _ := os.ReadFile(fmt.Sprint("/proc/self/fdinfo/", o.fd))
		for line := range strings.Lines(string(info)) {
			// lock:	1: OFDLCK ADVISORY  WRITE -1 fe:00:123 0 EOF
			f := strings.Fields(line)
			if len(f) != 9 || f[0] != "lock:" {
				continue
			}
			start, _ := strconv.ParseUint(f[7], 10, 64)
			end, err := strconv.ParseUint(f[8], 10, 64)
			if err != nil {
				end = math.MaxInt64
			}
			if start <= want.End && want.Start <= end && (f[4] == "WRITE" || want.Typ == unix.F_WRLCK) {
				all = append(all, o)
				break
			}
		}
	}
	return all
}

// deadlocks reports whether a request would close a cycle of owners that wait for each other. Linux
// refuses that for POSIX locks, and not for OFD locks, whose owners are not processes.
func (l *locks) deadlocks(h *holder, in *fuse.LkIn) bool {
	if len(l.waiting) == 0 {
		return false
	}
	seen := make(map[uint64]bool)
	for next := l.blockers(h, in.Lk); len(next) > 0; next = next[1:] {
		owner := next[0].owner
		if owner == h.owner {
			call, ok := callOf(in.Pid)
			return ok && call.args[1] == unix.F_SETLKW
		}
		for request, waiter := range l.waiting {
			if !seen[owner] && waiter.owner == owner && !waiter.flock {
				next = append(next, l.blockers(waiter, request.Lk)...)
			}
		}
		seen[owner] = true
	}
	return false
}

// closed handles the close of a descriptor, which releases all of its process's POSIX locks on the
// file.
func (l *locks) closed(n *inode, handle, owner uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.drop(n, func(h *holder) bool { return !h.flock && h.owner == owner })
	for _, h := range l.holders[n] {
		if h.handle == handle {
			h.closing = time.Now()
		}
	}
}

// released handles the last close of an open file.
func (l *locks) released(n *inode, handle uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.drop(n, func(h *holder) bool { return h.handle == handle })
}

// end drops all locks, and refuses new ones.
func (l *locks) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended = true
	for n := range l.holders {
		l.drop(n, func(*holder) bool { return true })
	}
}

func (l *locks) drop(n *inode, selects func(*holder) bool) {
	rest := slices.DeleteFunc(l.holders[n], func(h *holder) bool {
		if !selects(h) {
			return false
		}
		unix.Close(h.fd)
		l.wake()
		return true
	})
	if len(rest) == 0 {
		delete(l.holders, n)
	} else {
		l.holders[n] = rest
	}
}
