package lineage

import (
	"runtime"
	"strings"

	"golang.org/x/sys/unix"
)

// SetAs is like Set, for a child that root has started as another user. Without CAP_SYS_RESOURCE, which containers lack,
// prlimit(2) requires the caller's real ids to be the target's. So one thread assumes those ids for the duration of the call.
func (m Mark) SetAs(pid, uid, gid int) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	defer setRealIDs(unix.Getuid(), unix.Getgid())
	setRealIDs(uid, gid) // if this fails, so does Set
	return m.Set(pid)
}

// setRealIDs affects the calling thread alone, unlike [unix.Setresuid].
func setRealIDs(uid, gid int) {
	const keep = ^uintptr(0)
	unix.RawSyscall(unix.SYS_SETRESGID, uintptr(gid), keep, keep)
	unix.RawSyscall(unix.SYS_SETRESUID, uintptr(uid), keep, keep)
}

// Bequeath gives this process the mark of the node that env names, until restore is called. A child that starts meanwhile has the
// mark from its first instruction. Bequeath is for a process that starts one child at a time.
func Bequeath(env []string) (restore func()) {
	var own unix.Rlimit
	if unix.Prlimit(0, unix.RLIMIT_RTTIME, nil, &own) != nil {
		return func() {}
	}
	for _, v := range env {
		if id, ok := strings.CutPrefix(v, Env+"="); ok {
			MarkFor(id).Set(0)
		}
	}
	return func() { unix.Prlimit(0, unix.RLIMIT_RTTIME, &own, nil) }
}
