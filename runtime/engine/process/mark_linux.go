package process

import (
	"errors"
	"os"
	"os/exec"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/clock"
	"github.com/distkit/dist/internal/sys/launcher"
	"github.com/distkit/dist/internal/sys/lineage"
	"github.com/distkit/dist/runtime/forkexec"
)

// setMark marks a process, 0 for this one, and with it all that it starts from now on.
// user is whom it was started as, or nil. Package lineage has other signs if this fails.
func setMark(pid int, id string, user *syscall.Credential) {
	mark := lineage.MarkFor(id)
	if mark.Set(pid) == unix.EPERM && user != nil {
		mark.SetAs(pid, int(user.Uid), int(user.Gid))
	}
}

// startMarked starts a program that has its mark before its first instruction: one
// that puts itself into the background is gone in a moment. So the program is traced
// until it stops as debuggers have it stop, before it runs. Where tracing is
// forbidden, or would take its privileges from a setuid program, it waits at a gate,
// which takes a few milliseconds longer.
func startMarked(cmd *exec.Cmd, id string) (*exec.Cmd, error) {
	if info, err := os.Stat(cmd.Path); err == nil && info.Mode()&(os.ModeSetuid|os.ModeSetgid) == 0 {
		traced := clone(cmd)
		traced.SysProcAttr.Ptrace = true
		err := startTraced(traced, id)
		if !errors.Is(err, unix.EPERM) && !errors.Is(err, unix.ENOSYS) {
			return traced, err
		}
	}
	if cmd.Path != launcher.Self { // which already waits, for a disk or a clock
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

// startGated marks a process of this binary, which then executes the program. It reports false if
// there can be no such process, as without /proc. Otherwise the error is that of the exec.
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
	runtime.LockOSThread() // a thread traces, not a process
	defer runtime.UnlockOSThread()
	if err := forkexec.Start(cmd); err != nil {
		return err
	}
	pid := cmd.Process.Pid
	// It may have been killed instead. That is for others to hear of.
	for unix.Waitid(unix.P_PID, pid, nil, unix.WSTOPPED|unix.WEXITED|unix.WNOWAIT, nil) == unix.EINTR {
	}
	unix.Waitid(unix.P_PID, pid, nil, unix.WSTOPPED|unix.WNOHANG, nil)
	setMark(pid, id, cmd.SysProcAttr.Credential)
	unix.PtraceDetach(pid)
	return nil
}
