//go:build !distsim

package hook

func offer(string) {}

// Atomic returns p, which is the variable of an atomic operation. Only a simulation needs to know it.
func Atomic[T any](p *T) *T { return p }
