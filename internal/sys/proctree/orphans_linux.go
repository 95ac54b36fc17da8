package proctree

import "syscall"

// adoptOrphans has the descendants of this process become its children when their parents exit. The first process of a container may
// never reap them, and then their group would never be empty.
func adoptOrphans() {
	const setChildSubreaper = 36
	syscall.RawSyscall(syscall.SYS_PRCTL, setChildSubreaper, 1, 0)
}
