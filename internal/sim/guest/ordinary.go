//go:build linux && (amd64 || arm64)

package guest

import (
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/search/harness"
	"github.com/distkit/dist/internal/sim/machine"
)

// This file accompanies an ordinary test, which package testing runs as ever.

// Install implements simulation.Install.
func (Guest) Install(s simulation.Session) error {
	if !machine.Job.Ordinary {
		return nil
	}
	if len(s.Tests) > 0 {
		endIfPlain()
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

// endIfPlain ends the simulation of tests that were taken for plain ones, but need nodes. Their binary lacks the programs.
func endIfPlain() {
	if machine.Job.Plain != nil {
		machine.StopAtSearch()
	}
}

// BeginSweep ends the simulation of an ordinary test.
func (Guest) BeginSweep() {
	if machine.Job.Ordinary {
		machine.Refuse("unsupported: a sweep needs real processes")
	}
}
