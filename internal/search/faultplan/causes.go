package faultplan

import (
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
)

// Causes returns the classes of the plan's faults. An action has none, since it may do anything, and a wait is no fault.
func (p Plan) Causes() (c finding.Causes) {
	for _, s := range p.Steps {
		switch s.Kind {
		case fault.PowerOff, fault.PowerOffAt:
			c |= finding.PowerFailures | finding.Crashes
		case fault.FlipBits, fault.Truncate, fault.Replace:
			c |= finding.Damage | finding.Crashes
		case fault.DiskFail, fault.DiskFull:
			c |= finding.DiskErrors
		case fault.ClockStep, fault.ClockRate:
			c |= finding.ClockFaults
		case fault.Kill, fault.KillAt, fault.Stop, fault.Move, fault.RestartAs, fault.Failpoint:
			c |= finding.Crashes
		case fault.Action, Wait:
		default:
			c |= finding.Delays
		}
	}
	return c
}

// Mark returns what the file stands for in a search: its failure, after faults like its own. Only shrinking shows which of
// those matter.
func (f File) Mark() finding.Identity {
	if f.Unshrunk {
		return f.Identity
	}
	return f.Identity.Needing(f.Causes())
}
