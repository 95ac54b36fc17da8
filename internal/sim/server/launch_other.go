//go:build !linux

package server

import "errors"

// launch is not reached: package support refuses this system.
func (s *process) launch() error { return errors.ErrUnsupported }
