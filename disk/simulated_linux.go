//go:build distsim

package disk

import "github.com/distkit/dist/internal/cluster/disk/volume"

// The simulated kernel has its own disks, and cannot start the process that serves a real one. So FUSE is not compiled. The empty
// server keeps dist from blaming the bootstrap if something asks for a real disk nevertheless.
func init() { volume.Link(func(int) {}) }
