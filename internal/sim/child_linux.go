package sim

import (
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// RunChild runs a process that cannot outlive this one, and that Ctrl-C does not reach.
func RunChild(cmd *exec.Cmd) error {
	runtime.LockOSThread() // the signal comes when the parent's thread ends
	defer runtime.UnlockOSThread()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	return cmd.Run()
}

// runTrial is RunChild, and returns the standard error. That is a file, from which the trial reads back the race detector's reports.
func runTrial(cmd *exec.Cmd) (stderr string, err error) {
	fd, err := unix.MemfdCreate("stderr", unix.MFD_CLOEXEC)
	if err != nil {
		return "", fmt.Errorf("create a file in memory: %w", err)
	}
	f := os.NewFile(uintptr(fd), "stderr")
	defer f.Close()
	cmd.Stderr = f
	err = RunChild(cmd)
	text, _ := io.ReadAll(io.NewSectionReader(f, 0, math.MaxInt64)) // it only explains err
	return string(text), err
}
