//go:build !linux

package suite

import (
	"io/fs"
	"time"
)

// Nothing is simulated on these systems.

func changedAt(info fs.FileInfo) time.Time { return info.ModTime() }
func ownerOf(fs.FileInfo) [2]uint32        { return [2]uint32{} }
