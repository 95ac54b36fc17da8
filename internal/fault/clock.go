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

// CheckClockRate returns an error if factor is outside the limits.
func CheckClockRate(factor float64) error {
	if !(factor >= MinClockRate && factor <= MaxClockRate) {
		return fmt.Errorf("the rate must be from %v to %v, and is %v", MinClockRate, MaxClockRate, factor)
	}
	return nil
}

// signed formats a clock step with its sign.
func signed(d time.Duration) string {
	if d > 0 {
		return "+" + d.String()
	}
	return d.String()
}
