package fileop

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// Snapshot calls add with the ops that build a directory in its current state, beginning with Root. Holes cost nothing. add may
// retain the ops.
func Snapshot(dir string, add func(Op)) error {
	root, err := Describe(dir)
	if err != nil {
		return err
	}
	root.Kind = Root
	add(root)
	return snapshotDir(dir, root.File, make(map[uint64]bool), add)
}

func snapshotDir(dir string, ino uint64, seen map[uint64]bool, add func(Op)) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		fd, err := unix.Open(path, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
		if err != nil {
			return &os.PathError{Op: "open", Path: path, Err: err}
		}
		op, err := DescribeOpen(fd)
		unix.Close(fd)
		if err != nil {
			return &os.PathError{Op: "stat", Path: path, Err: err}
		}
		op.Kind, op.Dir, op.Name = Create, ino, e.Name()
		if seen[op.File] {
			op.Kind = Link
		}
		seen[op.File] = true
		add(op)
		switch {
		case e.IsDir():
			err = snapshotDir(path, op.File, seen, add)
		case e.Type().IsRegular() && op.Kind == Create:
			err = snapshotFile(path, op, add)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func snapshotFile(path string, file Op, add func(Op)) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	for off := int64(0); off < file.Size; {
		if next, err := unix.Seek(int(f.Fd()), off, unix.SEEK_DATA); err == unix.ENXIO {
			break
		} else if err == nil {
			off = next
		}
		data := make([]byte, max(0, min(1<<20, file.Size-off)))
		n, err := f.ReadAt(data, off)
		if err != nil && err != io.EOF {
			return err
		}
		add(Op{Kind: Write, File: file.File, Off: off, Data: data[:n], Time: file.Time})
		off += int64(len(data))
	}
	add(Op{Kind: Truncate, File: file.File, Size: file.Size, Time: file.Time})
	return nil
}

// Describe is like [DescribeOpen], for a path. It follows symbolic links.
func Describe(path string) (Op, error) {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return Op{}, &os.PathError{Op: "open", Path: path, Err: err}
	}
	defer unix.Close(fd)
	return DescribeOpen(fd)
}

// DescribeOpen returns an op with the File, Size, Time, Meta and Target of an inode. The descriptor
// may have O_PATH.
func DescribeOpen(fd int) (Op, error) {
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return Op{}, err
	}
	op := Op{File: st.Ino, Size: st.Size, Time: st.Mtim.Nano(), Meta: Meta{Mode: st.Mode, UID: st.Uid, GID: st.Gid}}
	if st.Mode&TypeMask == TypeSymlink {
		target := make([]byte, unix.PathMax)
		n, err := unix.Readlinkat(fd, "", target)
		op.Target = string(target[:max(n, 0)])
		return op, err
	}
	path := "/proc/self/fd/" + strconv.Itoa(fd)
	if n, _ := unix.Listxattr(path, nil); n <= 0 { // not every file system supports extended attributes
		return op, nil
	}
	buf := make([]byte, 64<<10) // the maximum size of the list of names, and of a value
	n, err := unix.Listxattr(path, buf)
	if err != nil {
		return op, err
	}
	for _, name := range slices.Sorted(strings.SplitSeq(string(buf[:n]), "\x00")) {
		if strings.HasPrefix(name, "user.") {
			if n, err = unix.Getxattr(path, name, buf); err != nil {
				return op, err
			}
			op.Meta.Attrs = append(op.Meta.Attrs, Attr{name, string(buf[:n])})
		}
	}
	return op, nil
}
