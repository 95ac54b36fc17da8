//go:build !distsim

package gotest

import (
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/text/progress"
)

// This file has what all simulations of this process share.

// ownPackage has the simulated binaries of this process.
var ownPackage = sync.OnceValue(func() *sim.Package {
	p := sim.OwnPackage(packagePath())
	p.Progress = showBuild
	return p
})

// builds says where the progress of builds is shown. A build may have begun before the test that waits for it.
var builds struct {
	sync.Mutex
	waiting *subject // nil if no test is
	pacer   *progress.Pacer
}

// showBuilds has the test show that progress, until it calls stop.
func (s subject) showBuilds() (stop func()) {
	builds.Lock()
	defer builds.Unlock()
	builds.waiting = &s
	return func() {
		builds.Lock()
		defer builds.Unlock()
		if builds.waiting == &s {
			builds.waiting = nil
		}
	}
}

// showBuild prints a line of that progress: without -v, the first and then ever fewer.
func showBuild(line string) {
	builds.Lock()
	defer builds.Unlock()
	if builds.pacer == nil {
		builds.pacer = progress.NewPacer(time.Minute)
	} else if !testing.Verbose() && !builds.pacer.Due() {
		return
	}
	if s := builds.waiting; s != nil {
		s.live(s.t, line)
	} else {
		fmt.Fprintln(os.Stderr, "explore: "+line)
	}
}

// isUnderCommand reports whether distkit simulate has started the go test of this process, and simulates its tests itself. The variable
// alone would not tell, since a go test inherits it that some test runs. Call it during a test, so that Go's cache knows of it.
func isUnderCommand() bool {
	command, ancestors := os.Getenv(simulation.EnvCommand), host.Ancestors()
	if command == "" || len(ancestors) < 2 {
		return false
	}
	grandparent, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", ancestors[1]))
	return grandparent == command
}

// deferToCommand skips a test that is about to be simulated, if distkit simulate is going to see to that.
func (s subject) deferToCommand() {
	if isOfTesting(s.t) && !s.settings.debug && isUnderCommand() { // another framework may drop the attribute
		s.t.Attr(simulation.Attribute, simulation.Deferred)
		s.t.Skip("dist: distkit simulate simulates the test")
	}
}

// isOfTesting reports whether t is a test of package testing itself. A wrapper may expect the test to fail.
func isOfTesting(t testing.TB) bool {
	switch t.(type) {
	case *testing.T, placeless:
		return true
	}
	return false
}
