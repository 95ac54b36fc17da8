//go:build !linux && !darwin

package procgroup

import "errors"

func readTable() ([]process, error) { return nil, errors.ErrUnsupported }
