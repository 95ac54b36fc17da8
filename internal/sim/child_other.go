//go:build !linux

package sim

import (
	"errors"
	"os/exec"
)

// runChild is not reached: New refuses this system.
func runChild(*exec.Cmd) error { return errors.ErrUnsupported }
