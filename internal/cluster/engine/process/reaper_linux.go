package process

import (
	"os"

	"golang.org/x/sys/unix"
)

// shell can become this test binary by a descriptor, with /proc.
const shell = "/bin/sh"

// openSelf returns a descriptor by which others see this process end; nil if there
// is none to be had.
func openSelf() *os.File {
	fd, err := unix.PidfdOpen(os.Getpid(), 0)
	if err != nil {
		return nil
	}
	return os.NewFile(uintptr(fd), "pidfd")
}

// awaitPIDFD returns nil when the process is gone.
func awaitPIDFD(fd int) error {
	if err := unix.SetNonblock(fd, true); err != nil {
		return err
	}
	return awaitEnd(os.NewFile(uintptr(fd), "pidfd"))
}
