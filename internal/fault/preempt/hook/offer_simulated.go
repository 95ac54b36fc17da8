//go:build distsim

package hook

import _ "unsafe" // for go:linkname

// offer lets the goroutine yield. The simulator's runtime cannot do that at atomics by itself, because the compiler inlines them.
//
//go:linkname offer runtime.simOffer
func offer(description string)
