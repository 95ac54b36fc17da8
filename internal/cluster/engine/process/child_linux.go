package process

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/lineage"
	"github.com/distkit/dist/internal/sys/standby"
)

// checkPeer makes sure that the control channel was made by our parent.
func checkPeer(fd int) error {
	cred, err := unix.GetsockoptUcred(fd, unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil {
		return fmt.Errorf("the peer credentials of its control channel cannot be read: %w", err)
	}
	// A parent that has just been killed leaves us to another; the lifeline
	// deals with that.
	if parent := os.Getppid(); int(cred.Pid) != parent && !hungUp(fdLifeline) {
		return fmt.Errorf("its control channel was made by process %d, its parent is %d", cred.Pid, parent)
	}
	return nil
}

func hungUp(fd int) bool {
	p := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
	n, err := unix.Poll(p, 0)
	return err == nil && n > 0 && p[0].Revents&(unix.POLLHUP|unix.POLLERR|unix.POLLNVAL) != 0
}

// holdLifeline has the kernel kill this process group when the last write end
// of the lifeline is closed, that is, when the test process ends. It works for
// stopped processes too, and does not depend on any goroutine of ours.
func holdLifeline() {
	pgid := unix.Getpgrp()
	if arm(fdLifeline, pgid) != nil { // a kernel that only resembles Linux
		go readLifeline()
	}
	if hungUp(fdLifeline) { // the end came before we listened
		unix.Kill(-pgid, unix.SIGKILL)
	}
}

// armLifeline does for a program what holdLifeline does for a node of the test
// binary. The settings are those of the open file, which the program inherits,
// and so do its children; whoever closes what it does not know is left to the
// reaper.
func armLifeline(read *os.File, pgid int) {
	if raw, err := read.SyscallConn(); err == nil {
		raw.Control(func(fd uintptr) { arm(fd, pgid) })
	}
}

func arm(fd uintptr, pgid int) error {
	_, err := unix.FcntlInt(fd, unix.F_SETOWN, -pgid)
	if err == nil {
		_, err = unix.FcntlInt(fd, unix.F_SETSIG, int(unix.SIGKILL))
	}
	if err == nil {
		_, err = unix.FcntlInt(fd, unix.F_SETFL, unix.O_ASYNC|unix.O_NONBLOCK)
	}
	return err
}

// closeForeign closes what the test process had inherited itself and passed on
// without wanting to (go test -fuzz gives its workers such descriptors). All
// that this process has opened so far is marked close-on-exec; what came
// through an exec cannot be.
func closeForeign() {
	const first, probed = fdLifeline + 1, 64
	var open [probed]unix.PollFd
	for i := range open {
		open[i].Fd = int32(first + i)
	}
	if _, err := unix.Poll(open[:], 0); err != nil || open[probed-1].Revents&unix.POLLNVAL == 0 {
		eachForeign(first, func(fd int) { unix.Close(fd) })
		return
	}
	for _, p := range open {
		if p.Revents&unix.POLLNVAL == 0 && foreign(int(p.Fd)) {
			unix.Close(int(p.Fd))
		}
	}
	unix.CloseRange(uint(first+probed), math.MaxUint32, 0)
}

// keepForeign is for a child that will not close them itself.
func keepForeign() { eachForeign(3, unix.CloseOnExec) }

// eachForeign calls f for each descriptor from first on that a child would
// inherit.
func eachForeign(first int, f func(fd int)) {
	dir, err := os.Open("/proc/self/fd")
	if err != nil {
		return
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(-1)
	for _, name := range names {
		fd, err := strconv.Atoi(name)
		if err != nil || fd < first {
			continue
		}
		if foreign(fd) {
			f(fd)
		}
	}
}

func foreign(fd int) bool {
	flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0)
	return err == nil && flags&unix.FD_CLOEXEC == 0
}

func sysProcAttr(pidfd *int) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, PidFD: pidfd}
}

// afterExit calls then on another goroutine when the process has ended, and leaves it to be reaped.
func afterExit(cmd *exec.Cmd, pidfd int, then func()) {
	if pidfd < 0 {
		go func() {
			awaitExit(cmd)
			then()
		}()
		return
	}
	unix.SetNonblock(pidfd, true) // for the runtime's poller: no thread waits
	f := os.NewFile(uintptr(pidfd), "pidfd")
	standby.Read(f, f.SetReadDeadline, func() error { return awaitEnd(f) }, func(err error) {
		// A process with a debugger has ended before it can be reaped, for which
		// package os waits by the same open file.
		unix.SetNonblock(pidfd, false)
		f.Close()
		if err != nil {
			awaitExit(cmd)
		}
		then()
	})
}

// awaitExit blocks a thread until the process has ended, and leaves it to be reaped.
func awaitExit(cmd *exec.Cmd) {
	var info unix.Siginfo
	for unix.Waitid(unix.P_PID, cmd.Process.Pid, &info, unix.WEXITED|unix.WNOWAIT, nil) == unix.EINTR {
	}
}

// awaitEnd returns nil when the process of a pidfd that does not block has ended.
// No thread waits meanwhile.
func awaitEnd(pidfd *os.File) error {
	raw, err := pidfd.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	err = raw.Read(func(fd uintptr) bool {
		p := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
		n, err := unix.Poll(p, 0)
		for err == unix.EINTR {
			n, err = unix.Poll(p, 0)
		}
		failed = err
		return err != nil || n > 0
	})
	return cmp.Or(err, failed)
}

// toldAgain says that hasStopped tells of a stop for as long as it lasts, and not
// once.
const toldAgain = true

// hasStopped reports that a child has been stopped.
func hasStopped(pid int) (bool, error) {
	var info unix.Siginfo
	err := unix.Waitid(unix.P_PID, pid, &info, unix.WSTOPPED|unix.WNOHANG|unix.WNOWAIT, nil)
	switch err {
	case nil:
		return info.Signo == int32(unix.SIGCHLD), nil
	case unix.ECHILD:
		return false, os.ErrProcessDone
	case unix.EINTR:
		return false, nil
	}
	return false, os.NewSyscallError("waitid", err)
}

// groupLives reports whether a process of a group is more than a zombie.
func groupLives(pgid int) bool {
	pids, _ := host.PIDs()
	return slices.ContainsFunc(pids, func(pid int) bool { return livesIn(pgid, pid) })
}

// livesIn reports whether a process lives and is of a group.
func livesIn(pgid, pid int) bool {
	group, err := unix.Getpgid(pid)
	return err == nil && group == pgid && lineage.Alive(pid)
}

// IsFit is for [engine.IsFit].
func (n *node) IsFit() bool {
	// A process that was killed loses its memory first. Of others there is nothing to read at address 0,
	// which is another error, and so is that nothing may be read of them.
	b := make([]byte, 1)
	_, err := unix.ProcessVMReadv(n.PID(), []unix.Iovec{{Base: &b[0], Len: 1}}, []unix.RemoteIovec{{Len: 1}}, 0)
	return err != unix.ESRCH
}
