package volume

import "github.com/distkit/dist/internal/cluster/disk/diskproto"

// The messages between a Volume and its server.
type (
	Request = diskproto.Request
	Reply   = diskproto.Reply
	Failed  = diskproto.Failed
)

// The values of Request.Op.
const (
	OpOpen     = diskproto.OpOpen
	OpMount    = diskproto.OpMount
	OpAwait    = diskproto.OpAwait
	OpPowerOff = diskproto.OpPowerOff
	OpFaults   = diskproto.OpFaults
	OpHits     = diskproto.OpHits
	OpMatch    = diskproto.OpMatch
	OpPoints   = diskproto.OpPoints
	OpCrashes  = diskproto.OpCrashes
	OpClose    = diskproto.OpClose
)
