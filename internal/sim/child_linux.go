package sim

import (
	"io"
	"math"
	"os/exec"
	"runtime"
	"syscall"

	"github.com/distkit/dist/internal/sim/server"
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
	f, err := server.MemoryFile("stderr")
	if err != nil {
		return "", err
	}
	defer f.Close()
	cmd.Stderr = f
	err = RunChild(cmd)
	text, _ := io.ReadAll(io.NewSectionReader(f, 0, math.MaxInt64)) // it only explains err
	return string(text), err
}
