package volume

import (
	"errors"
	"fmt"
)

// An Unsupported says why nodes cannot have their own disks on this machine.
type Unsupported struct {
	Op     string // the operation that has failed
	Err    error
	Remedy string
}

func (u *Unsupported) Error() string {
	text := "nodes cannot have disks of their own here: " + u.Op
	if u.Err != nil {
		text += ": " + u.Err.Error()
	}
	if u.Remedy != "" {
		text += ": " + u.Remedy
	}
	return text
}

func (u *Unsupported) Unwrap() error { return u.Err }

// serve is the main function of a process that serves a disk; nil: package disk is not part of this binary.
var serve func(requests int)

// errUnlinked is the error for a binary whose bootstrap does not import package disk.
var errUnlinked = errors.New("package disk is not part of the test binary")

func unlinked() error {
	return &Unsupported{Op: "find the server of disks", Err: errUnlinked, Remedy: "run go generate to add its import to the bootstrap"}
}

// aborted returns the error for a disk whose server has exited.
func aborted(dir string, err error) error {
	return fmt.Errorf("the process that serves the disk %s has exited, so its record of unsynced data is lost: %w", dir, err)
}
