package process

import (
	"errors"
	"os"
	"os/exec"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/fault/clock"
	"github.com/distkit/dist/internal/sys/forkexec"
	"github.com/distkit/dist/internal/sys/launcher"
	"github.com/distkit/dist/internal/sys/lineage"
)

// setMark marks a process, and so all processes that it starts from now on. A pid of 0 means this process. user is the user that
// the process was started as, or nil. If marking fails, package lineage has other ways to recognize the processes.
func setMark(pid int, id string, user *syscall.Credential) {
	mark := lineage.MarkFor(id)
	if mark.Set(pid) == unix.EPERM && user != nil {
		mark.SetAs(pid, int(user.Uid), int(user.Gid))
	}
}

// startMarked starts a program so that it has its mark before its first instruction: a program that daemonizes is gone in a
// moment. So the program is traced until it stops at its exec, as it would under a debugger. If tracing is forbidden, or would
// strip a setuid program of its privileges, the program waits at a gate instead, which takes a few milliseconds longer.
func startMarked(cmd *exec.Cmd, id string) (*exec.Cmd, error) {
	if info, err := os.Stat(cmd.Path); err == nil && info.Mode()&(os.ModeSetuid|os.ModeSetgid) == 0 {
		traced := clone(cmd)
		traced.SysProcAttr.Ptrace = true
		err := startTraced(traced, id)
		if !errors.Is(err, unix.EPERM) && !errors.Is(err, unix.ENOSYS) {
			return traced, err
		}
	}
	if cmd.Path != launcher.Self { // a launcher already waits, for a disk or a clock
		gated := clone(cmd)
		if started, err := startGated(gated, id); started {
			return gated, err
		}
	}
	err := forkexec.Start(cmd)
	if err == nil {
		setMark(cmd.Process.Pid, id, cmd.SysProcAttr.Credential)
	}
	return cmd, err
}

// clone copies a command for one attempt to start it.
func clone(cmd *exec.Cmd) *exec.Cmd {
	attr := *cmd.SysProcAttr
	return &exec.Cmd{Path: cmd.Path, Args: cmd.Args, Dir: cmd.Dir, Env: cmd.Env, Stdout: cmd.Stdout, Stderr: cmd.Stderr, ExtraFiles: cmd.ExtraFiles, SysProcAttr: &attr}
}

// startGated marks a process of this binary, which then executes the program. It reports false if there can be no such process,
// as without /proc. Otherwise it returns the error of the exec.
func startGated(cmd *exec.Cmd, id string) (started bool, err error) {
	gate, err := clock.NewGate(cmd)
	if err != nil {
		return false, err
	}
	if err := forkexec.Start(cmd); err != nil {
		gate.Cancel()
		return false, err
	}
	setMark(cmd.Process.Pid, id, nil)
	if err = gate.Run(); err != nil {
		cmd.Wait()
		if fd := cmd.SysProcAttr.PidFD; fd != nil {
			unix.Close(*fd)
		}
	}
	return true, err
}

func startTraced(cmd *exec.Cmd, id string) error {
	runtime.LockOSThread() // the tracer is a thread, not a process
	defer runtime.UnlockOSThread()
	if err := forkexec.Start(cmd); err != nil {
		return err
	}
	pid := cmd.Process.Pid
	// The process may have been killed instead of stopping. WNOWAIT leaves that exit for the node's own waiter.
	for unix.Waitid(unix.P_PID, pid, nil, unix.WSTOPPED|unix.WEXITED|unix.WNOWAIT, nil) == unix.EINTR {
	}
	unix.Waitid(unix.P_PID, pid, nil, unix.WSTOPPED|unix.WNOHANG, nil)
	setMark(pid, id, cmd.SysProcAttr.Credential)
	unix.PtraceDetach(pid)
	return nil
}
