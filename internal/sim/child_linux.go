package sim

import (
	"io"
	"math"
	"os"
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

// RunTree is like RunChild, for a command of exec.CommandContext. Unless that ends by itself, its children end with it.
func RunTree(cmd *exec.Cmd) error {
	watched, held, err := os.Pipe()
	if err != nil {
		return err
	}
	defer watched.Close()
	defer held.Close()
	// The kernel kills only the child when this process ends. So a shell stays in its group, and kills that if the pipe ends without a line.
	const watch = `(read line <&3 || kill -9 0) >/dev/null 2>&1 & exec "$@" 3<&-`
	cmd.Args = append([]string{"sh", "-c", watch, "sh", cmd.Path}, cmd.Args[1:]...)
	cmd.Path, cmd.ExtraFiles, cmd.Cancel = "/bin/sh", []*os.File{watched}, held.Close
	err = RunChild(cmd)
	held.WriteString("ended\n") // which fails if it was canceled
	return err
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
