//go:build unix && !linux

package process

import (
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"
)

func checkPeer(int) error { return nil }

// holdLifeline watches for the end of the test process. A node that is stopped
// cannot do that, and is left to the reaper.
func holdLifeline() { go readLifeline() }

// armLifeline has nothing to arm: on this system programs are left to the reaper.
func armLifeline(*os.File, int) {}

func closeForeign() {}

func keepForeign() {}

func sysProcAttr(*int) *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// afterExit reaps the process before it calls then, since this system cannot tell otherwise that it
// has ended. The rest of its group is killed just after, by an id that could
// in theory belong to somebody else by then.
func afterExit(cmd *exec.Cmd, _ int, then func()) {
	go func() {
		cmd.Wait()
		then()
	}()
}

const toldAgain = false // see hasStopped of child_linux.go

func hasStopped(pid int) (bool, error) {
	var status unix.WaitStatus
	got, err := unix.Wait4(pid, &status, unix.WUNTRACED|unix.WNOHANG, nil)
	if err == unix.EINTR {
		return false, nil
	}
	if err == unix.ECHILD {
		return false, os.ErrProcessDone
	}
	return got == pid && status.Stopped(), os.NewSyscallError("wait4", err)
}

// groupLives cannot be told here.
func groupLives(int) bool { return false }
