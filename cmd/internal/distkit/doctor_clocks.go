package distkit

import (
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/clock"
)

// checkClocks checks whether clock faults work, by patching a child process.
func checkClocks(c *check) *check {
	if err := clock.Try(); err != nil {
		c.Details = append(c.Details, err.Error())
		return c.warn("cannot be changed here: tests fail if they inject %s", faultsNeeding(fault.NeedClock))
	}
	if err := clock.Check(clock.Setting{Rate: 2}, 0); err != nil {
		c.Details = append(c.Details, err.Error())
		return c.warn("cannot run fast here: tests fail if they inject %s above 1", fault.ClockRate)
	}
	return c.ok("can have faults: %s", faultsNeeding(fault.NeedClock))
}
