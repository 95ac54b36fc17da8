package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// prelude comes before each command. Its first line waits for the end of a pipe that the runner holds, and then ends
// the command's process group. So a step ends with the runner, even after kill -9, and leaves no process behind.
const prelude = `({ read -r _ <&3 || kill -TERM 0; } &)
exec 3<&-
trap 'exit 143' TERM # not at once: bash waits for the current command, which cleans up
. .ci/tools
`

// runShell runs a command in bash, with the functions of .ci/tools. It returns the CPU time of the
// command and of the processes that it has waited for. Canceling ctx sends them all SIGTERM.
//
// The output goes to a file, since a pipe that breaks with the runner would kill the commands that clean up.
func runShell(ctx context.Context, command string, env []string, log *os.File) (cpu time.Duration, err error) {
	watched, held, err := os.Pipe()
	if err != nil {
		return 0, err
	}
	defer watched.Close()
	defer held.Close()
	cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", prelude+command)
	cmd.Env, cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = env, log, log, []*os.File{watched}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = held.Close
	if err := cmd.Start(); err != nil {
		return 0, fmt.Errorf("start bash: %w", err)
	}
	err = cmd.Wait()
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), err
}
