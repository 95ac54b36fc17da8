//go:build linux || darwin

package damage

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

const supported = true

type inode struct{ device, number uint64 }

// identify returns the inode of a file, and how many hard links it has.
func identify(info fs.FileInfo) (_ inode, links uint64) {
	st := info.Sys().(*syscall.Stat_t)
	return inode{uint64(st.Dev), st.Ino}, uint64(st.Nlink)
}

// allocated returns the parts of a file that are not known to be holes.
func allocated(f *os.File, size int64) (parts []Extent) {
	for at := int64(0); at < size; at = parts[len(parts)-1].To {
		from, err := f.Seek(at, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			break
		}
		to, unknown := f.Seek(from, unix.SEEK_HOLE)
		if err != nil || unknown != nil || to <= at {
			from, to = at, size
		}
		parts = append(parts, Extent{from, to})
	}
	return parts
}
