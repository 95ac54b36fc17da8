package distkit

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"

	"github.com/distkit/dist/internal/sys/proctree"
)

// runGo runs the go command with the streams of dist itself, so that not a byte
// of them changes and a terminal stays one, and returns its exit status.
//
// If dist is killed, so is the go command (on Linux), and
// then its test binaries notice and end with their nodes.
func runGo(s streams, env, args []string, group processGroup) (int, error) {
	cmd := exec.Command("go", args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = s.in, s.out, s.err
	cmd.Env = env
	dieWithParent(cmd)

	// The kernel takes the end of the thread that started a child for the end
	// of the parent.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	signals := make(chan os.Signal, 8)
	signal.Notify(signals, append(proctree.EndSignals(), syscall.SIGQUIT)...)
	defer signal.Stop(signals)
	forward := group(cmd, signals)
	if err := cmd.Start(); err != nil {
		return 0, fmt.Errorf("run the go command: %w", err)
	}
	done := make(chan struct{})
	defer close(done)
	go func() {
		for {
			select {
			case sig := <-signals:
				forward(sig)
			case <-done:
				return
			}
		}
	}()
	err := cmd.Wait()
	exit := (*exec.ExitError)(nil)
	switch {
	case err == nil:
		return exitOK, nil
	case errors.As(err, &exit) && exit.Exited():
		return exit.ExitCode(), nil
	case errors.As(err, &exit):
		fmt.Fprintf(s.err, "dist: go %s: %v\n", args[0], err) // by a signal
		return exitFailed, nil
	}
	return 0, fmt.Errorf("wait for go %s: %w", args[0], err)
}

// A processGroup places a command that is about to start, and returns how to pass on the signals that distkit gets. It may ask
// for more signals on the channel.
type processGroup func(cmd *exec.Cmd, signals chan<- os.Signal) (forward func(os.Signal))

// inOurGroup leaves the go command in distkit's process group, where Ctrl-C reaches it and the tests. A SIGINT or SIGQUIT to
// distkit alone looks the same, and so does nothing, as with go test.
func inOurGroup(cmd *exec.Cmd, _ chan<- os.Signal) (forward func(os.Signal)) {
	return func(sig os.Signal) {
		if sig != os.Interrupt && sig != syscall.SIGQUIT {
			cmd.Process.Signal(sig)
		}
	}
}
