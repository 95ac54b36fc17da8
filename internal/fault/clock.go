package fault

import (
	"fmt"
	"time"
)

// The limits of a clock's rate, also of the product of rates that overlap.
const (
	MinClockRate = 0.001
	MaxClockRate = 1000
)

// CheckClockRate refuses a rate beyond the limits.
func CheckClockRate(factor float64) error {
	if !(factor >= MinClockRate && factor <= MaxClockRate) {
		return fmt.Errorf("the rate must be from %v to %v, and is %v", MinClockRate, MaxClockRate, factor)
	}
	return nil
}

// signed writes a step with its direction.
func signed(d time.Duration) string {
	if d > 0 {
		return "+" + d.String()
	}
	return d.String()
}
