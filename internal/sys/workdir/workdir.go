// Package workdir gives nodes of the test binary the working directory of the tests.
//
// A node runs the init functions again, so it starts where the test process started. It does not run the setup that TestMain
// wraps around its testing.M, so a change of directory there is sent to it as a [Move].
package workdir

import (
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/distkit/dist/internal/sys/workdir/initial"
)

// Start returns what os.Getwd would have returned when the process started. Under go test, that is the package's directory.
var Start = sync.OnceValue(func() string {
	if initial.PWD != initial.Dir && filepath.IsAbs(initial.PWD) {
		if target, _ := filepath.EvalSymlinks(initial.PWD); target == initial.Dir {
			return initial.PWD
		}
	}
	return initial.Dir
})

// A Move has the directories that the test process has changed to. Each is "" if that stage has not changed it.
type Move struct {
	ByInit  string // before dist.Main
	BySetup string // after that
}

// tests is the state of the test process. This package reads it through syscall, which Go's test cache does not see.
var tests struct {
	sync.Mutex
	hasSetup bool
	dir, pwd string // at Begin
	move     Move
}

// Begin is called by dist.Main in the test process. hasSetup says whether TestMain has wrapped its testing.M.
func Begin(hasSetup bool) {
	tests.Lock()
	defer tests.Unlock()
	tests.hasSetup = hasSetup
	tests.pwd, _ = syscall.Getenv("PWD")
	if tests.dir, _ = syscall.Getwd(); tests.dir != initial.Dir {
		tests.move.ByInit = tests.dir
	}
}

// OfTests returns the Move for a node that starts now. It ignores testing.T.Chdir, which it recognizes by a changed PWD.
func OfTests() Move {
	tests.Lock()
	defer tests.Unlock()
	if pwd, _ := syscall.Getenv("PWD"); tests.hasSetup && pwd == tests.pwd {
		if tests.move.BySetup, _ = syscall.Getwd(); tests.move.BySetup == tests.dir {
			tests.move.BySetup = ""
		}
	}
	return tests.move
}

// Follow changes a node's directory. The node stays where it is if the target no longer exists, or if only init has moved
// the tests and has moved the node too, perhaps to a temporary directory of its own.
func (m Move) Follow() error {
	target := m.BySetup
	if dir, _ := syscall.Getwd(); target == "" && dir == initial.Dir {
		target = m.ByInit
	}
	if target == "" {
		return nil
	}
	if err := syscall.Chdir(target); err != nil && !os.IsNotExist(err) {
		return &os.PathError{Op: "change to the tests' working directory", Path: target, Err: err}
	}
	return nil
}
