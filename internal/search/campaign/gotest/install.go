//go:build !distsim

package gotest

import (
	"fmt"
	"github.com/distkit/dist/internal/directive/needs"
	"slices"
	"strings"
	"testing"
	_ "unsafe" // for go:linkname

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/sim"
)

// This file replaces the test functions that may be simulated. dist.Require would be too late for that: the code before it has
// already run, and it cannot end a test as passed.

// testTable is the table that go test generates. testing.M shares its array, and may be hidden behind a user's wrapper.
//
//go:linkname testTable main.tests
var testTable []testing.InternalTest

// These are set before any test runs.
var (
	theSession simulation.Session
	standIns   = make(map[string]standIn) // by the names of their tests
)

func init() {
	simulation.Install = install
	scope.AfterTests = func() (fails bool) {
		endStreak() // -failfast may have cut it short
		return reportOrphans()
	}
}

// install implements simulation.Install.
func install(s simulation.Session) error {
	sim.ExitIfAsked()
	theSession = s
	mode, _ := simulation.ReadMode() // the test reports an error
	for _, planned := range s.Plan.Tests {
		isSelected := planned.Simulated || mode.IsAll()
		if !isSelected && !needs.Embeds(planned.Requirement) || !strings.HasPrefix(planned.Name, "Test") {
			continue
		}
		if len(testTable) == 0 {
			return fmt.Errorf("simulate %s: this binary lacks the table of tests that the go command generates: build it with go test", planned.Name)
		}
		switch i := slices.IndexFunc(testTable, func(t testing.InternalTest) bool { return t.Name == planned.Name }); {
		case i < 0:
		case isSelected:
			standIns[planned.Name] = standIn{planned: planned, function: testTable[i].F}
			testTable[i].F = standIns[planned.Name].run
		case mode != simulation.Off:
			testTable[i].F = standIn{planned: planned, function: testTable[i].F}.runUntilFault
		}
	}
	return nil
}

// beginSweep has nothing to do outside a simulation.
func beginSweep() {}
