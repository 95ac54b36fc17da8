//go:build !linux

package sockets

import "syscall"

func bindLate(_, _ string, _ syscall.RawConn) error { return nil }
