//go:build !linux

package fileop

import "errors"

// Send fails: only Linux has disks.
func (Command) Send(string) error { return errors.ErrUnsupported }

// Flush fails: only Linux has disks.
func Flush(string) error { return errors.ErrUnsupported }
