//go:build linux && (amd64 || arm64)

package unix

import "syscall"

// These are the same as in x/sys, and bring their methods and constructors along.
type (
	Timespec = syscall.Timespec
	Timeval  = syscall.Timeval
)

// IsSet reports whether a descriptor is in the set.
func (s *FdSet) IsSet(fd int) bool { return s.Bits[fd/64]&(1<<(fd%64)) != 0 }

// Clear removes a descriptor from the set.
func (s *FdSet) Clear(fd int) { s.Bits[fd/64] &^= 1 << (fd % 64) }
