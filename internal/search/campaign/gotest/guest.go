//go:build distsim

package gotest

import (
	"testing"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/search/harness"
	"github.com/distkit/dist/internal/sim/guest"
)

// This file is the package inside a simulation. A trial starts no trials, so its binary is built without the code for that.

func init() { simulation.Install = guest.Guest{}.Install }

// Search runs the trial of the simulation, if that is for this call.
func Search(t testing.TB, _ string, body func(*harness.Trial)) {
	t.Helper()
	c, _ := config.Load(scope.ConfigDir) // the trial reports an error
	trials, err := searchTrials(t, body, c)
	if err != nil {
		t.Fatalf("explore.Run: %v", err)
	}
	guest.Guest{}.Run(trials)
}

func beginSweep() { guest.Guest{}.BeginSweep() }
