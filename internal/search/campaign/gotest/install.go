package gotest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	_ "unsafe" // for go:linkname

	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sys/simulated"
)

// This file replaces the ordinary tests that may be simulated. dist.Require would be too late for that: the code before it has
// already run, and it cannot end a test as passed.

// testTable is the table that go test generates. testing.M shares its array, and may be hidden behind a user's wrapper.
//
//go:linkname testTable main.tests
var testTable []testing.InternalTest

// theSession is set before any test runs.
var theSession simulation.Session

func init() { simulation.Install = install }

// install implements simulation.Install.
func install(s simulation.Session) error {
	if simulated.On {
		return guest.Install(s)
	}
	sim.ExitIfAsked()
	theSession = s
	mode, _ := simulation.ReadMode() // the test reports an error
	for _, planned := range s.Tests {
		if selected := planned.Simulated || mode.IsAll(); !selected || !strings.HasPrefix(planned.Name, "Test") {
			continue
		}
		if len(testTable) == 0 {
			return fmt.Errorf("simulate %s: this binary lacks the table of tests that the go command generates: build it with go test", planned.Name)
		}
		if i := slices.IndexFunc(testTable, func(t testing.InternalTest) bool { return t.Name == planned.Name }); i >= 0 {
			testTable[i].F = ordinaryTest{planned, testTable[i].F}.run
		}
	}
	return nil
}
