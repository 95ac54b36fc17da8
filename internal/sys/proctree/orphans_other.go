//go:build unix && !linux

package proctree

// adoptOrphans does nothing, since the system's first process reaps them.
func adoptOrphans() {}
