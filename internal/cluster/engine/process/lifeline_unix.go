//go:build unix

package process

import (
	"os"

	"golang.org/x/sys/unix"
)

// readLifeline waits in user space for the end of the test process.
func readLifeline() {
	var b [1]byte
	os.NewFile(fdLifeline, "lifeline").Read(b[:])
	killDescendants()
	unix.Kill(0, unix.SIGKILL) // our own process group
}
