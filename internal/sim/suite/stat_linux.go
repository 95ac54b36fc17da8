package suite

import (
	"io/fs"
	"syscall"
	"time"
)

// changedAt returns when a file has last changed. Unlike its modification time, no program can set that.
func changedAt(info fs.FileInfo) time.Time {
	return time.Unix(info.Sys().(*syscall.Stat_t).Ctim.Unix())
}

func ownerOf(info fs.FileInfo) (userAndGroup [2]uint32) {
	stat := info.Sys().(*syscall.Stat_t)
	return [2]uint32{stat.Uid, stat.Gid}
}
