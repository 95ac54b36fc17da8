//go:build unix

package stamp

import (
	"time"

	"golang.org/x/sys/unix"
)

// changed is when a file was last written to or renamed, or its times set. Unlike the time of
// modification nobody can choose it: archives, images and some checkouts give each file the
// same time of modification.
func changed(name string) time.Time {
	var st unix.Stat_t
	if unix.Stat(name, &st) != nil {
		return time.Time{}
	}
	return time.Unix(st.Ctim.Unix())
}
