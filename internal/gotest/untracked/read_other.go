//go:build !unix

package untracked

// These are for systems that have nodes.
func ReadFile(string) []byte { return nil }
func List(string) []string   { return nil }
