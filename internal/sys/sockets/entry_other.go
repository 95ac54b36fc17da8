//go:build !linux

package sockets

// InNamespace returns nil: only Linux has network namespaces.
func InNamespace(int) []Entry { return nil }
