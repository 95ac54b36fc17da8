//go:build unix

package main

import (
	"fmt"
	"io/fs"
	"syscall"
)

// identity returns a string that uniquely identifies a file on this machine.
func identity(info fs.FileInfo) string {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return ""
	}
	return fmt.Sprintf("%d:%d", s.Dev, s.Ino)
}
