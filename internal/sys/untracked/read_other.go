//go:build !unix

package untracked

import "time"

// These are stubs: the functions are needed only on systems that can run nodes.
func ReadFile(string) []byte   { return nil }
func List(string) []string     { return nil }
func ModTime(string) time.Time { return time.Time{} }
