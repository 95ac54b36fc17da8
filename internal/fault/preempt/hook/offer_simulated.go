//go:build distsim

package hook

import "unsafe"

// offer lets the goroutine yield. The simulator's runtime cannot do that at atomics by itself, because the compiler inlines them.
//
//go:linkname offer runtime.simOfferAtSite
func offer(description string)

//go:linkname note runtime.simNote
func note(operation string, object uintptr)

// Atomic tells a simulation which variable the operation before the next site is on. It returns p.
func Atomic[T any](p *T) *T {
	note("atomic", uintptr(unsafe.Pointer(p)))
	return p
}
