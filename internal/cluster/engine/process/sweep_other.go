//go:build !linux

package process

// sweep needs /proc. Elsewhere killGroups does its work.
func sweep(family) []string { return nil }

func findProcesses(family) []string { return nil }

type family struct{}

func ofRun(string) family { return family{} }
