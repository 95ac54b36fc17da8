package process

import (
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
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
	go awaitParentsEnd(f)
})

var parentWatch atomic.Pointer[os.File]

var parentForgotten atomic.Bool

// pollParent is the watch without a pidfd. It uses timers, which leave no goroutine behind.
func pollParent(parent int) {
	if parentForgotten.Load() {
		return
	}
	if os.Getppid() != parent {
		orphaned()
	}
	time.AfterFunc(100*time.Millisecond, func() { pollParent(parent) })
}

// ForgetParent ends the watch. What a package does after its tests is its own,
// and may look for goroutines that are left.
func ForgetParent() {
	parentForgotten.Store(true)
	if f := parentWatch.Swap(nil); f != nil {
		f.Close()
	}
}

func awaitParentsEnd(pidfd *os.File) {
	if awaitEnd(pidfd) == nil {
		orphaned()
	}
}

// orphaned ends the process. The lifelines and the reaper do the rest.
func orphaned() {
	fmt.Fprintln(os.Stderr, "dist: the go command that ran this test binary has been killed: stopping")
	os.Exit(1)
}
