package volume

import "github.com/distkit/dist/internal/cluster/disk/diskproto"

// The types of package diskproto that the methods of a Volume have.
type (
	Op       = diskproto.Op
	Fault    = diskproto.Fault
	Crash    = diskproto.Crash
	Lost     = diskproto.Lost
	LostFile = diskproto.LostFile
)

// The kinds of file operation.
const (
	Read  = diskproto.Read
	Write = diskproto.Write
	Sync  = diskproto.Sync
)
