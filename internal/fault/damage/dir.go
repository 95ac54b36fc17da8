package damage

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"time"
)

// A Dir is a directory to damage. Nothing else may change it while it is open.
type Dir struct {
	Files []File // the files that match, sorted by path

	root *os.Root
}

// Open reads the regular files below a directory whose paths match. It follows no symbolic link, and leaves out files with a hard
// link elsewhere. If no file remains, the error lists the files that exist.
func Open(dir string, matches func(name string) bool) (_ *Dir, err error) {
	info, err := os.Lstat(dir)
	switch {
	case !supported:
		return nil, fmt.Errorf("files can be damaged on Linux and macOS only: %w", errors.ErrUnsupported)
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("%w: the node has no files", ErrNoFile)
	case err != nil:
		return nil, err
	case !info.IsDir():
		return nil, fmt.Errorf("%s is no longer a directory, and links are not followed: keep the node's files in the directory itself", dir)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	d := &Dir{root: root}
	if err := d.survey(matches); err != nil {
		root.Close()
		return nil, err
	}
	return d, nil
}

// Close releases the directory.
func (d *Dir) Close() error { return d.root.Close() }

// An entry is anything but a directory.
type entry struct {
	name string
	fs.FileInfo
}

// list lists the entries below dir. It avoids fs.WalkDir, which rejects names that are not UTF-8.
func (d *Dir) list(dir string) (all []entry, err error) {
	f, err := d.root.Open(dir)
	if err != nil {
		return nil, err
	}
	names, err := f.Readdirnames(0)
	if f.Close(); err != nil {
		return nil, err
	}
	slices.Sort(names)
	for _, name := range names {
		name = path.Join(dir, name)
		info, err := d.root.Lstat(name)
		found := []entry{{name, info}}
		if err == nil && info.IsDir() {
			found, err = d.list(name)
		}
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

func (d *Dir) survey(matches func(string) bool) error {
	all, err := d.list(".")
	if err != nil {
		return err
	}
	inside := make(map[inode]uint64)
	for _, e := range all {
		id, _ := identify(e.FileInfo)
		inside[id]++
	}
	var skipped, others []string
	for _, e := range all {
		name, skip := e.name, true
		switch id, links := identify(e.FileInfo); {
		case e.Mode()&fs.ModeSymlink != 0:
			name += " (a symbolic link, not followed)"
		case !e.Mode().IsRegular():
			name += " (not a regular file)"
		case links > inside[id]:
			name += " (has a hard link outside the directory)"
		default:
			skip = false
		}
		switch {
		case !matches(e.name):
			others = append(others, name)
		case skip:
			skipped = append(skipped, name)
		default:
			f, err := d.read(e)
			if err != nil {
				return err
			}
			d.Files = append(d.Files, f)
		}
	}
	if d.Files == nil {
		return fmt.Errorf("%w: correct the pattern (one with a slash starts at the node's directory), or run until the file exists; the node has %s", ErrNoFile, cmp.Or(some(append(skipped, others...)), "no files"))
	}
	return nil
}

// open opens a file whatever its permissions are, provided that this user may change them.
func (d *Dir) open(e entry, flag int) (*os.File, error) {
	f, err := d.root.OpenFile(e.name, flag, 0)
	if !errors.Is(err, fs.ErrPermission) || d.root.Chmod(e.name, e.Mode()|0o600) != nil {
		return f, err
	}
	defer d.root.Chmod(e.name, e.Mode())
	return d.root.OpenFile(e.name, flag, 0)
}

// blockSize is the unit in which zeros count as unused space.
const blockSize = 4096

// read finds the data of a file. It examines the contents: whether preallocated space is a hole depends on the file system and
// its cache, and some programs preallocate by writing zeros.
func (d *Dir) read(e entry) (File, error) {
	file := File{Name: e.name, Size: e.Size()}
	f, err := d.open(e, os.O_RDONLY)
	if err != nil {
		return file, err
	}
	defer f.Close()
	stored := allocated(f, file.Size)
	var (
		zeros [blockSize]byte
		buf   = make([]byte, min(file.Size+blockSize, 64*blockSize)/blockSize*blockSize)
		at    int64
		used  int64 // the offset after the last byte that is not zero
	)
	// trim ends the last extent at its last nonzero byte, if a whole block of zeros follows it.
	trim := func(next int64) bool {
		gap := len(file.Data) > 0 && next-file.Data[len(file.Data)-1].To >= blockSize
		if gap {
			file.Data[len(file.Data)-1].To = used
		}
		return gap
	}
	for _, s := range stored {
		for at = max(at, s.From/blockSize*blockSize); at < s.To; {
			n, err := f.ReadAt(buf, at)
			if err != nil && (err != io.EOF || n == 0) {
				return file, fmt.Errorf("read %s: %w", e.name, err)
			}
			for block := range slices.Chunk(buf[:n], blockSize) {
				end := at + int64(len(block))
				if !bytes.Equal(block, zeros[:len(block)]) {
					if len(file.Data) == 0 || trim(at) {
						file.Data = append(file.Data, Extent{From: at})
					}
					file.Data[len(file.Data)-1].To, used = end, at+int64(len(bytes.TrimRight(block, "\x00")))
				}
				at = end
			}
		}
	}
	if len(file.Data) == 0 {
		file.Data, file.Blank = stored, true
	} else if !trim(file.Size) {
		file.Data[len(file.Data)-1].To = file.Size
	}
	if len(file.Data) > 0 {
		file.Zeros = file.Data[len(file.Data)-1].To - used
	}
	return file, nil
}

// Apply damages a file in place. The file keeps its owner and permissions, and gets a later modification time, by which a node's
// disk recognizes a change from outside.
func (d *Dir) Apply(p Plan) (err error) {
	before, err := d.root.Lstat(p.File)
	if err != nil {
		return err
	}
	f, err := d.open(entry{p.File, before}, os.O_RDWR)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, f.Close()) }()
	if len(p.Bits) == 0 {
		if err := f.Truncate(p.Size); err != nil {
			return err
		}
	}
	for offset, mask := range p.masks() {
		var b [1]byte
		if _, err := f.ReadAt(b[:], offset); err != nil {
			return err
		}
		if _, err := f.WriteAt([]byte{b[0] ^ mask}, offset); err != nil {
			return err
		}
	}
	after, err := f.Stat()
	if err != nil || after.ModTime().After(before.ModTime()) {
		return err
	}
	return d.root.Chtimes(p.File, time.Time{}, before.ModTime().Add(time.Millisecond)) // the kernel's clock for files is coarse
}
