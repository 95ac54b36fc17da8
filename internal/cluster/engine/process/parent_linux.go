package process

import (
	"os"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/standby"
)

// watchParent ends this process when the go command above it has been killed:
// nobody waits for its results, and its nodes would live on. A test binary that
// is run by hand, or was detached from its parent, is left alone.
var watchParent = sync.OnceFunc(func() {
	parent := os.Getppid()
	if !underGoCommand() || parent == 1 {
		return
	}
	fd, err := unix.PidfdOpen(parent, unix.PIDFD_NONBLOCK)
	if err != nil { // an old kernel, or a seccomp profile
		pollParent(parent)
		return
	}
	if os.Getppid() != parent { // killed just now; the descriptor may be somebody else's
		orphaned()
	}
	f := os.NewFile(uintptr(fd), "parent")
	parentWatch.Store(f)
	standby.Read(f, f.SetReadDeadline, func() error { return awaitEnd(f) }, func(err error) {
		if err == nil {
			orphaned()
		}
	})
})

var parentWatch atomic.Pointer[os.File]

// ForgetParent ends the watch. What a package does after its tests is its own,
// and may look for goroutines that are left.
func ForgetParent() {
	parentForgotten.Store(true)
	if f := parentWatch.Swap(nil); f != nil {
		f.Close()
	}
}
