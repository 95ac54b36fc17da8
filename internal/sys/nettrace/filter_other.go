//go:build !linux

package nettrace

import "errors"

// Available returns an error: processes cannot be traced on this system.
func Available() error { return errors.New("tracing needs Linux") }

// A Call is a system call. None is traced on this system.
type Call struct{}

func (Tracer) start(func()) error { return Available() }

func gainsPrivileges(string) bool { return false }
