//go:build unix && !linux

package process

import (
	"os/exec"
	"syscall"

	"github.com/distkit/dist/runtime/forkexec"
)

func setMark(int, string, *syscall.Credential) {}

func startMarked(cmd *exec.Cmd, _ string) (*exec.Cmd, error) { return cmd, forkexec.Start(cmd) }
