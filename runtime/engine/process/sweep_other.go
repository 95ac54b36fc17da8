//go:build !linux

package process

// sweep needs /proc. Elsewhere what leaves its node's process group is not
// found; docs/limits.md says so.
func sweep(family) []string { return nil }

func findProcesses(family) []string { return nil }

type family struct{}

func ofRun(string) family { return family{} }
