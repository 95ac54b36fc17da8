//go:build !linux

package crashstate

import "errors"

// Load fails: only Linux has disks.
func Load(string, Cache) (*Timeline, func(), error) { return nil, nil, errors.ErrUnsupported }

// Read fails: only Linux has disks.
func Read(string) (Tree, error) { return nil, errors.ErrUnsupported }

// Write fails: only Linux has disks.
func (Tree) Write(string) error { return errors.ErrUnsupported }
