package launcher

import (
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// OnDisposableThread runs f on a thread that exits afterwards, and takes its seccomp filter or its
// tracees with it. The Go runtime never clones new threads from a locked one.
func OnDisposableThread(f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		if unix.Gettid() != os.Getpid() {
			f()
			return
		}
		OnDisposableThread(f) // the main thread would stay; while it is locked, another one is used
		runtime.UnlockOSThread()
	}()
	<-done
}
