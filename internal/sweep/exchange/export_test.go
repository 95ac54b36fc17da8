package exchange

import "testing"

// SetIdleCPUs makes the machine seem to have as many idle CPUs as cpus says at the end of each measurement, until the test ends.
func SetIdleCPUs(t *testing.T, cpus func() float64) {
	measure := measureIdle
	t.Cleanup(func() { measureIdle = measure })
	measureIdle = func() func() (float64, bool) { return func() (float64, bool) { return cpus(), true } }
}
