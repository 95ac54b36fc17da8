//go:build !linux

package distkit

import (
	"os/exec"
)

// dieWithParent does nothing: a go command whose dist is killed runs to its end.
func dieWithParent(*exec.Cmd) {}

// endWithGoRun does nothing: who runs dist is not known.
func endWithGoRun() {}
