package exchange

import "testing"

// SetIdleCPUs makes the machine seem to have so many idle CPUs, until the test ends.
func SetIdleCPUs(t *testing.T, cpus float64) {
	measure := measureIdle
	t.Cleanup(func() { measureIdle = measure })
	measureIdle = func() func() (float64, bool) { return func() (float64, bool) { return cpus, true } }
}
