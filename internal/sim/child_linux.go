package sim

import (
	"os/exec"
	"runtime"
	"syscall"
)

// RunChild runs a process that cannot outlive this one, and that Ctrl-C does not reach.
func RunChild(cmd *exec.Cmd) error {
	runtime.LockOSThread() // the signal comes when the parent's thread ends
	defer runtime.UnlockOSThread()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	return cmd.Run()
}
