//go:build unix && !linux

package process

import (
	"os"
	"sync"
)

// watchParent ends this process when the go command above it has been killed.
// Without pidfds it has to look now and then.
var watchParent = sync.OnceFunc(func() {
	parent := os.Getppid()
	if !underGoCommand() || parent == 1 {
		return
	}
	pollParent(parent)
})

// ForgetParent ends the watch. What a package does after its tests is its own,
// and may look for goroutines that are left.
func ForgetParent() { parentForgotten.Store(true) }
