//go:build unix

package stamp

import (
	"time"

	"golang.org/x/sys/unix"
)

// changed returns a file's ctime: when the file was last written to or renamed, or had its times set. Unlike the modification
// time, it cannot be set to an arbitrary value: archives, images and some checkouts give every file the same modification time.
func changed(name string) time.Time {
	var st unix.Stat_t
	if unix.Stat(name, &st) != nil {
		return time.Time{}
	}
	return time.Unix(st.Ctim.Unix())
}
