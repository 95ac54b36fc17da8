//go:build !linux

package host

import "os"

// OOMKills returns how many processes the kernel has killed for lack of memory: nil, since
// this system does not count them.
func OOMKills() *uint64 { return nil }

// Ancestors returns the ancestors of this process. On this system, only the parent is known.
func Ancestors() []int { return []int{os.Getppid()} }
