// Package library uses the runtime as libraries do that no test is about.
package library

import "runtime"

// Export reads the statistics that a server would publish.
func Export() { runtime.ReadMemStats(new(runtime.MemStats)) }

// Open returns an object with a finalizer as a safety net.
func Open() any {
	handle := new([64]byte)
	runtime.SetFinalizer(handle, func(*[64]byte) { panic("not closed") })
	return handle
}
