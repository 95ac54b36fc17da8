//go:build !unix

package untracked

import "time"

// These are for systems that have nodes.
func ReadFile(string) []byte   { return nil }
func List(string) []string     { return nil }
func ModTime(string) time.Time { return time.Time{} }
