//go:build linux && (amd64 || arm64)

package guest

import (
	"github.com/distkit/dist/internal/search/harness"
	"github.com/distkit/dist/internal/session/simulation"
	"github.com/distkit/dist/internal/sim/machine"
)

// This file accompanies an ordinary test, which package testing runs as ever.

// Install implements simulation.Install.
func (Guest) Install(s simulation.Session) error {
	if !machine.Job.Ordinary {
		return nil
	}
	simulation.NoteFaults = machine.NoteFaults
	machine.OnHang = func(isCutOff bool) []string {
		obstacles := harness.Obstacles()
		if !isCutOff {
			s.RecordHang()
		}
		return obstacles
	}
	return nil
}

// BeginSweep ends the simulation of an ordinary test.
func (Guest) BeginSweep() {
	if machine.Job.Ordinary {
		machine.Refuse("unsupported: a sweep needs real processes")
	}
}
