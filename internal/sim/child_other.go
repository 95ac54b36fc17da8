//go:build !linux

package sim

import (
	"errors"
	"os/exec"
)

// RunChild is not reached: package support refuses this system.
func RunChild(*exec.Cmd) error { return errors.ErrUnsupported }

func runTrial(cmd *exec.Cmd) (stderr string, err error) { return "", RunChild(cmd) }
