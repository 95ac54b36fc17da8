package procfs

import (
	"errors"
	"os"
	"runtime"
	"strconv"
	"sync"

	"golang.org/x/sys/unix"
)

// Denied reports whether the calling thread may not see the descriptors and the memory of a live
// process.
func Denied(pid int) bool {
	dir := "/proc/" + strconv.Itoa(pid)
	if _, err := os.Readlink(dir + "/exe"); !errors.Is(err, os.ErrPermission) {
		return false
	}
	args, _ := os.ReadFile(dir + "/cmdline") // empty once it is exiting
	return len(args) > 0
}

var impersonating sync.Mutex

// AsOwner calls f, with the file system ids of a process if that is needed to inspect it. In a
// container, root usually lacks CAP_SYS_PTRACE and sees nothing of other users' processes, but it
// may assume their ids.
func AsOwner(pid int, f func()) {
	var owner unix.Stat_t
	if os.Geteuid() != 0 || !Denied(pid) || unix.Stat("/proc/"+strconv.Itoa(pid), &owner) != nil {
		f()
		return
	}
	impersonating.Lock()
	defer impersonating.Unlock()
	runtime.LockOSThread() // the ids belong to the thread
	defer runtime.UnlockOSThread()
	dumpable, _ := unix.PrctlRetInt(unix.PR_GET_DUMPABLE, 0, 0, 0, 0) // changing ids clears it
	unix.Setfsgid(int(owner.Gid))
	unix.Setfsuid(int(owner.Uid))
	defer func() {
		unix.Setfsuid(0)
		unix.Setfsgid(os.Getegid())
		unix.Prctl(unix.PR_SET_DUMPABLE, uintptr(dumpable), 0, 0, 0)
	}()
	f()
}
