package crashstate

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/disk/fileop"
)

// Load replays the record in a file, which it maps. The Timeline and its trees are valid until
// release is called. cache is nil, unless the record begins with the cache of an earlier state.
func Load(name string, cache Cache) (t *Timeline, release func(), err error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, nil, err
	}
	data, err := unix.Mmap(int(f.Fd()), 0, int(info.Size()), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return nil, nil, &os.PathError{Op: "mmap", Path: name, Err: err}
	}
	release = func() { unix.Munmap(data) }
	r, err := fileop.Parse(data)
	if err == nil {
		t, err = New(r, cache)
	}
	if err != nil {
		release()
		return nil, nil, err
	}
	return t, release, nil
}

// Read returns the tree of a directory.
func Read(dir string) (Tree, error) {
	var ops []fileop.Op
	if err := fileop.Snapshot(dir, func(op fileop.Op) { ops = append(ops, op) }); err != nil {
		return nil, err
	}
	t, err := replay(ops, nil, nil)
	if err != nil {
		return nil, err
	}
	return t.Tree(t.Final()), nil
}

// Write creates the tree as the new directory dir. Blocks of zeros become holes.
func (tree Tree) Write(dir string) error {
	for _, e := range tree {
		path := filepath.Join(dir, e.path)
		var err error
		switch {
		case e.link != "":
			err = unix.Linkat(unix.AT_FDCWD, filepath.Join(dir, e.link), unix.AT_FDCWD, path, 0)
		case e.is(fileop.TypeDir):
			err = unix.Mkdir(path, 0o700)
		case e.is(fileop.TypeRegular):
			err = e.content.create(path)
		case e.is(fileop.TypeSymlink):
			err = unix.Symlink(e.inode.target, path)
		default:
			err = unix.Mknod(path, e.meta.Mode, 0)
		}
		if err != nil {
			return &os.PathError{Op: "create", Path: path, Err: err}
		}
	}
	for _, e := range slices.Backward(tree) { // children first: a directory's mode may lock its owner out
		if path := filepath.Join(dir, e.path); e.link == "" {
			if err := e.setMeta(path); err != nil {
				return &os.PathError{Op: "set the attributes of", Path: path, Err: err}
			}
		}
	}
	return nil
}

var uid, gid = uint32(os.Geteuid()), uint32(os.Getegid())

func (e *entry) setMeta(path string) (err error) {
	for _, a := range e.meta.Attrs {
		err = cmp.Or(err, unix.Setxattr(path, a.Name, []byte(a.Value), 0))
	}
	if e.meta.UID != uid || e.meta.GID != gid {
		err = cmp.Or(err, unix.Lchown(path, int(e.meta.UID), int(e.meta.GID)))
	}
	if e.is(fileop.TypeRegular) {
		t := unix.NsecToTimespec(e.content.time)
		err = cmp.Or(err, unix.UtimesNano(path, []unix.Timespec{t, t}))
	}
	if !e.is(fileop.TypeSymlink) {
		err = cmp.Or(err, unix.Chmod(path, e.meta.Mode&^fileop.TypeMask))
	}
	return err
}

func (c content) create(path string) (err error) {
	fd, err := unix.Open(path, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	const maxRun = 1024 // IOV_MAX
	var (
		run        [][]byte // adjacent in the file
		start, end int64
	)
	for number, b := range c.blocks(0) {
		if off := number * blockSize; off != end || len(run) == maxRun {
			if err := pwritev(fd, run, start); err != nil {
				return err
			}
			run, start, end = run[:0], off, off
		}
		run, end = append(run, b.data), end+int64(len(b.data))
	}
	if err := pwritev(fd, run, start); err != nil || end == c.size {
		return err
	}
	return unix.Ftruncate(fd, c.size)
}

// pwritev writes all pieces. It modifies the slice.
func pwritev(fd int, pieces [][]byte, off int64) error {
	for len(pieces) > 0 {
		n, err := unix.Pwritev(fd, pieces, off)
		if err == unix.EINTR {
			continue
		} else if err != nil {
			return err
		}
		off += int64(n)
		for len(pieces) > 0 && n >= len(pieces[0]) {
			n, pieces = n-len(pieces[0]), pieces[1:]
		}
		if n > 0 {
			pieces[0] = pieces[0][n:]
		}
	}
	return nil
}
