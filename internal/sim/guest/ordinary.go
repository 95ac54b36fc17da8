//go:build linux && (amd64 || arm64)

package guest

import (
	"fmt"
	"time"

	"github.com/distkit/dist/internal/search/harness"
	"github.com/distkit/dist/internal/session/simulation"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/machine"
	"github.com/distkit/dist/internal/sim/patience"
)

// This file accompanies an ordinary test, which package testing runs as ever.

// Install implements simulation.Install.
func (Guest) Install(s simulation.Session) error {
	if !machine.Job.Ordinary {
		return nil
	}
	simulation.NoteFaults = machine.NoteFaults

	// A timer, because a check for leaks would find a goroutine.
	var watch patience.Watch
	var timer *time.Timer
	timer = time.AfterFunc(patience.Interval, func() {
		if sample := machine.Sample(); watch.Hangs(sample) {
			endHung(s, sample.Now)
		}
		if machine.IsPastCutOff() {
			machine.Finish(job.Report{Ordinary: &job.OrdinaryRun{IsCutOff: true, Hang: harness.DescribeHang(machine.NodeStacks())}})
		}
		timer.Reset(patience.Interval)
	})
	return nil
}

// endHung does not return.
func endHung(s simulation.Session, after time.Duration) {
	text := fmt.Sprintf("the test hangs: it has not finished within %v of virtual time%s", after.Truncate(patience.Interval), harness.DescribeHang(machine.NodeStacks()))
	s.RecordHang()
	machine.FinishHung(text + "\nif it has to wait longer, give that wait a deadline, as with context.WithTimeout")
}

// BeginSweep ends the simulation of an ordinary test.
func (Guest) BeginSweep() {
	if machine.Job.Ordinary {
		machine.Refuse("unsupported: a sweep needs real processes")
	}
}
