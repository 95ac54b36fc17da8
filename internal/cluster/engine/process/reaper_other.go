//go:build unix && !linux

package process

import (
	"errors"
	"os"
)

// Without /proc a binary that was removed meanwhile cannot be started.
const shell = ""

func openSelf() *os.File { return nil }

func awaitPIDFD(int) error { return errors.ErrUnsupported }
