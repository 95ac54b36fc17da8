//go:build unix && !linux

package process

import "syscall"

func setMark(int, string, *syscall.Credential) {}
