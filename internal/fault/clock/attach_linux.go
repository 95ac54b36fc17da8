package clock

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/lineage"
	"github.com/distkit/dist/internal/sys/procfs"
	"golang.org/x/sys/unix"
)

// attach seizes all threads of the node, and patches its processes for the first time.
func (t *tracer) attach() error {
	// Without pidfds the engine waits with waitid, and would mistake a ptrace stop for an exit.
	fd, err := unix.PidfdOpen(t.first, 0)
	if err != nil {
		return fmt.Errorf("%w: clock faults need Linux 5.3, and a seccomp profile that allows the call", os.NewSyscallError("pidfd_open", err))
	}
	unix.Close(fd)
	if err := t.seizeAll(); err != nil {
		return err
	}
	if err := t.stop(); err != nil {
		return err
	}
	for _, th := range t.threads {
		if err := t.leaveVDSO(th); err != nil {
			return err
		}
	}
	if err := t.stop(); err != nil {
		return err
	}
	return t.release()
}

// seizeAll seizes threads until it finds no new ones. The threads and processes that a seized thread starts are traced
// automatically.
func (t *tracer) seizeAll() error {
	var seized sync.Map
	defer reapWhileBlocked(&seized)()
	for found := true; found; {
		found = false
		pids, err := lineage.Processes(t.first)
		if err != nil {
			return fmt.Errorf("list the node's processes: %w", err)
		}
		for _, pid := range pids {
			for _, id := range procfs.Threads(pid) {
				if t.threads[id] != nil {
					continue
				}
				ok, err := seize(id)
				if err != nil {
					return fmt.Errorf("%s: %w", describe(pid), err)
				}
				if !ok {
					continue
				}
				p := t.thread(id).process
				if _, ours := lineage.Of(t.first).Owner(p.pid); !ours { // it has not been stopped, let alone patched
					return fmt.Errorf("%s no longer belongs to the node, or has reused the PID of a process that just exited: try again", describe(p.pid))
				}
				if found = true; id != p.pid {
					seized.Store(id, true)
				}
			}
		}
	}
	return nil
}

// reapWhileBlocked breaks a deadlock in the kernel. A process that execs waits until its other
// threads are reaped, which is up to their tracer, and PTRACE_SEIZE waits for that exec.
func reapWhileBlocked(threads *sync.Map) (stop func()) {
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(50 * time.Millisecond):
			}
			for id := range threads.Range {
				if s, ok := host.Stat(id.(int)); ok && s.Zombie() {
					waitid(unix.P_PID, id.(int), unix.WEXITED|unix.WNOHANG|unix.WALL)
				}
			}
		}
	})
	return func() { close(done); wg.Wait() }
}

// seize starts to trace a thread, without stopping it. It reports false if the thread has exited.
func seize(id int) (bool, error) {
	const options = unix.PTRACE_O_TRACECLONE | unix.PTRACE_O_TRACEFORK | unix.PTRACE_O_TRACEVFORK | unix.PTRACE_O_TRACEEXEC |
		unix.PTRACE_O_TRACESECCOMP | unix.PTRACE_O_TRACESYSGOOD
	err := asOwner(id, func() error { return ptrace(unix.PTRACE_SEIZE, id, 0, options) })
	tracer := 0
	if err != nil {
		tracer = statusOf(id, "TracerPid:")
	}
	switch {
	case err == nil || tracer == unix.Gettid():
		return true, nil
	case stateOf(id) == "Z":
		return false, nil
	}
	scope, _ := host.Read("/proc/sys/kernel/yama/ptrace_scope")
	var owner unix.Stat_t // the /proc files of a process that is not dumpable belong to root
	unix.Stat(fmt.Sprintf("/proc/%d/mem", id), &owner)
	return false, fmt.Errorf("ptrace(PTRACE_SEIZE): %w: %s", err, whyRefused(tracer, strings.TrimSpace(scope), statusOf(id, "Uid:"), int(owner.Uid), os.Geteuid()))
}

// whyRefused names the likeliest reason why a user cannot trace a process that runs as uid.
func whyRefused(tracer int, yamaScope string, uid, filesOwner, user int) string {
	switch {
	case tracer != 0:
		return fmt.Sprintf("process %d traces it already: run the test without the debugger or strace -f", tracer)
	case yamaScope == "2" || yamaScope == "3":
		return "kernel.yama.ptrace_scope is " + yamaScope + ": set it to 1"
	case uid != user && user != 0:
		return fmt.Sprintf("it runs as user %d: run it as the user of the test", uid)
	case uid != filesOwner:
		return "it is not dumpable, because it is setuid, has changed its user or has called prctl(PR_SET_DUMPABLE): run the test with CAP_SYS_PTRACE"
	case yamaScope == "1":
		return "with kernel.yama.ptrace_scope = 1 only descendants can be traced, which a daemon is not: keep it in the foreground, or set the clock before the node starts"
	}
	return "a seccomp profile or a security module forbids it: allow ptrace, in Docker by --cap-add=SYS_PTRACE"
}

// asOwner makes a call that needs the permission to trace a thread. In a container, root usually lacks that permission for other
// users' processes, but may assume their real ids. The calling goroutine must be locked to its thread, since only that thread's
// ids change.
func asOwner(id int, call func() error) error {
	err := call()
	if err != unix.EPERM || os.Geteuid() != 0 {
		return err
	}
	const keep = ^uintptr(0)
	become := func(uid, gid int) {
		unix.RawSyscall(unix.SYS_SETRESGID, uintptr(gid), keep, keep)
		unix.RawSyscall(unix.SYS_SETRESUID, uintptr(uid), keep, keep)
	}
	defer become(os.Getuid(), os.Getgid())
	become(statusOf(id, "Uid:"), statusOf(id, "Gid:"))
	return call()
}

// describe names a process in errors.
func describe(pid int) string {
	s, _ := host.Stat(pid)
	return fmt.Sprintf("process %d (%s)", pid, cmp.Or(s.Comm, "exited"))
}
