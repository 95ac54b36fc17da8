//go:build linux && (amd64 || arm64)

package machine

import "slices"

// This file serves the code that watches nodes. Package simulated documents its functions.

// steady has the goroutines that take no yields. It is not a map, because each write to one is an offer to yield, which reads it.
var steady []uint64

// names is job.Report.Names.
var names = make(map[uint64]string)

// Steady implements simulated.Steady.
func Steady() (done func()) {
	id := currentGoroutine()
	InKernel(func() { steady = append(steady, id) })
	return func() {
		InKernel(func() { steady = slices.DeleteFunc(steady, func(other uint64) bool { return other == id }) })
	}
}

func isSteady() bool { return len(steady) > 0 && slices.Contains(steady, currentGoroutine()) }

// Delegate implements simulated.Delegate.
func Delegate() (adopt func() (done func())) {
	var label uint32
	var staysSteady bool
	InKernel(func() { label, staysSteady = labelsOfCaller().own, isSteady() })
	return func() func() {
		InKernel(func() { labelsOfCaller().own = label })
		if staysSteady {
			return Steady()
		}
		return func() {}
	}
}

// Effects implements simulated.Effects.
func Effects() (count int) {
	InKernel(func() { count = Kernel.Queue.Trace.Total })
	return count
}

// NoteName keeps the name of the messages whose contents have a hash.
func NoteName(hash uint64, name string) { InKernel(func() { names[hash] = name }) }
