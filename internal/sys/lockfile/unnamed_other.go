//go:build !linux

package lockfile

import "github.com/gofrs/flock"

// createUnnamed returns nil: on this system each file has a name.
func createUnnamed(string, string, []byte) *flock.Flock { return nil }
