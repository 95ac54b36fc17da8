//go:build !linux

package nettrace

import "errors"

// Available returns why processes cannot be traced here.
func Available() error { return errors.New("tracing needs Linux") }

func gainsPrivileges(string) bool { return false }
