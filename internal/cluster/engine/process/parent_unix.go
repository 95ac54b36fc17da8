//go:build unix

package process

import (
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"time"
)

// underGoCommand reports whether go test runs this test binary: nobody else
// gives it this flag. Nodes are started before the flags are parsed, and while
// they are, so it is looked for by hand.
func underGoCommand() bool {
	return slices.ContainsFunc(os.Args[1:], func(arg string) bool {
		return arg == "-test.paniconexit0" || arg == "-test.paniconexit0=true"
	})
}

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

// orphaned ends the process. The lifelines and the reaper do the rest.
func orphaned() {
	fmt.Fprintln(os.Stderr, "dist: the go command that ran this test binary has been killed: stopping")
	os.Exit(1)
}
