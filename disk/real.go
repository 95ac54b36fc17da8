//go:build !distsim

package disk

import _ "github.com/distkit/dist/internal/cluster/disk/fusefs" // registers the process that serves a disk
