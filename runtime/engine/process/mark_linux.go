package process

import (
	"errors"
	"os"
	"os/exec"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/lineage"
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
// forbidden, or would take its privileges from a setuid program, the mark comes a
// moment later.
func startMarked(cmd *exec.Cmd, id string) (*exec.Cmd, error) {
	if info, err := os.Stat(cmd.Path); err == nil && info.Mode()&(os.ModeSetuid|os.ModeSetgid) == 0 {
		traced := &exec.Cmd{Path: cmd.Path, Args: cmd.Args, Dir: cmd.Dir, Env: cmd.Env, Stdout: cmd.Stdout, Stderr: cmd.Stderr, ExtraFiles: cmd.ExtraFiles}
		attr := *cmd.SysProcAttr
		attr.Ptrace = true
		traced.SysProcAttr = &attr
		err := startTraced(traced, id)
		if !errors.Is(err, unix.EPERM) && !errors.Is(err, unix.ENOSYS) {
			return traced, err
		}
	}
	err := forkexec.Start(cmd)
	if err == nil {
		setMark(cmd.Process.Pid, id, cmd.SysProcAttr.Credential)
	}
	return cmd, err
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
