//go:build linux && (amd64 || arm64)

package memfs

import (
	"hash/crc32"
	"maps"
	"path"
	"slices"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file reads the machine's files. It uses package syscall, since package os has variables of the calling process.

// realAge is how old all real files seem, so that a new checkout changes no run.
const realAge = 24 * time.Hour

// A RealFile is a use of one of the machine's files.
type RealFile struct {
	Name   string
	Exists bool
	IsRead bool // its contents or its entries have been read; otherwise it was only looked up
}

// copyReal returns an inode that stands for a real file, directory or symbolic link. For anything else it returns nil.
func (fs *FS) copyReal(name string) (n *Inode) {
	fs.bypass(func() {
		var st syscall.Stat_t
		exists := fs.lstat(name, &st)
		fs.Real = append(fs.Real, RealFile{Name: name, Exists: exists})
		if !exists {
			return
		}
		n = fs.numberedInode(fs.realNumber(name), st.Mode)
		n.Modified = -realAge
		if int(st.Uid) != syscall.Getuid() && !n.Is(syscall.S_IFLNK) {
			n.Withheld = withheld(name)
		}
		switch {
		case n.IsDir():
			n.origin = name
		case n.Is(syscall.S_IFREG):
			n.origin, n.size = name, st.Size
		default:
			target := make([]byte, syscall.PathMax)
			if size, err := syscall.Readlink(name, target); err == nil {
				n.Target = string(target[:size])
			} else {
				n = nil
			}
		}
	})
	return n
}

// IsOutOfReach reports whether the machine has a socket or a FIFO at a path. The simulation lacks those.
func (fs *FS) IsOutOfReach(name string) (is bool) {
	fs.bypass(func() {
		var st syscall.Stat_t
		is = syscall.Stat(name, &st) == nil && (st.Mode&syscall.S_IFMT == syscall.S_IFSOCK || st.Mode&syscall.S_IFMT == syscall.S_IFIFO)
	})
	return is
}

// withheld asks Linux what the user may not do with a real file.
func withheld(name string) (access uint32) {
	for _, bit := range [...]uint32{unix.R_OK, unix.W_OK, unix.X_OK} {
		if syscall.Access(name, bit) != nil {
			access |= bit
		}
	}
	return access
}

// realNumber returns an inode number for a real file. It follows from the last element of the path, so that no number depends on
// where the checkout is.
func (fs *FS) realNumber(name string) uint64 {
	number := 1<<32 + uint64(crc32.ChecksumIEEE([]byte(path.Base(name))))
	for fs.realNumbers[number] {
		number++
	}
	fs.realNumbers[number] = true
	return number
}

// load reads the contents or the entries of the inode's origin, if it still has one.
func (n *Inode) load() syscall.Errno {
	if n.origin == "" {
		return 0
	}
	n.fs.Real = append(n.fs.Real, RealFile{Name: n.origin, Exists: true, IsRead: true})
	var names []string
	var err error
	n.fs.bypass(func() {
		names, err = n.readOrigin()
		n.fs.noteChangeOf(n.origin)
	})
	slices.Sort(names)
	for _, name := range names {
		n.Child(name)
	}
	if err != nil {
		return err.(syscall.Errno)
	}
	maps.DeleteFunc(n.entries, func(_ string, child *Inode) bool { return child == nil })
	n.origin = ""
	return 0
}

func (n *Inode) readOrigin() (names []string, err error) {
	fd, err := syscall.Open(n.origin, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	defer syscall.Close(fd)
	read, buffer := syscall.Read, make([]byte, 32<<10)
	if n.IsDir() {
		read = syscall.Getdents
	}
	for n.size = 0; ; {
		switch size, err := read(fd, buffer); {
		case err == syscall.EINTR:
		case size <= 0:
			return names, err
		case n.IsDir():
			_, _, names = syscall.ParseDirent(buffer[:size], -1, names)
		default:
			n.write(buffer[:size], n.size)
		}
	}
}
