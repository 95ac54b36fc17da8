package fusefs

import (
	"container/list"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/disk/durable"
)

// A key identifies an inode. File systems reuse inode numbers at once, so it includes the birth
// time and the file handle, which has a generation, where those are available.
type key struct {
	dev, ino uint64
	birth    unix.StatxTimestamp
	handle   string
}

// An inode is a file, directory or anything else that has a name. It exists as long
// as a connection or the log refers to it.
//
// There may be more inodes than a process can have descriptors, so fd is valid only while the
// inode is pinned. Opening by handle takes root; a closed inode is reopened by its location.
type inode struct {
	key   key
	isDir bool

	// Under Disk.mu:
	fd     int // -1 if closed
	access int // fd's access mode: O_PATH, or the mode needed by the open files that share fd
	opens  int
	pins   int
	refs   int           // references, including pins
	idle   *list.Element // in Disk.idle
	buried int           // the number of its names that are in the grave

	fresh   bool // its creation is not durable; under Disk.naming
	changed tick // the tick of the last change to its names or attributes; under Disk.naming

	mu     sync.Mutex
	stamp  stamp // after the last change through the disk
	data   durable.File
	mapped bool // the kernel has written back a page of a mapping
}

// A location is a directory entry at which an inode was seen.
type location struct {
	dir  key
	name string
}

const (
	maxIdle  = 32               // descriptors that stay open without being pinned
	maxDepth = unix.PathMax / 2 // breaks the cycles that outdated locations can form
)

func identify(dir int, name string) (key, unix.Statx_t, error) {
	var st unix.Statx_t
	if err := unix.Statx(dir, name, unix.AT_EMPTY_PATH|unix.AT_SYMLINK_NOFOLLOW, unix.STATX_BASIC_STATS|unix.STATX_BTIME, &st); err != nil {
		return key{}, st, err
	}
	k := key{dev: unix.Mkdev(st.Dev_major, st.Dev_minor), ino: st.Ino, birth: st.Btime}
	if h, _, err := unix.NameToHandleAt(dir, name, unix.AT_EMPTY_PATH); err == nil {
		k.handle = string(h.Bytes())
	}
	return k, st, nil
}

func openPath(dir int, name string) (int, error) {
	return unix.Openat(dir, name, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
}

// findDir returns the directory at a path, pinned.
func (d *Disk) findDir(path string) (*inode, error) {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	return d.intern(fd, location{})
}

// find returns the inode for a name in a pinned directory, pinned.
func (d *Disk) find(dir *inode, name string) (*inode, error) {
	fd, err := openPath(dir.fd, name)
	if err != nil {
		return nil, err
	}
	return d.intern(fd, location{dir.key, name})
}

// intern takes ownership of an O_PATH descriptor and returns its inode, pinned. at may be zero.
func (d *Disk) intern(fd int, at location) (*inode, error) {
	k, st, err := identify(fd, "")
	if err != nil {
		unix.Close(fd)
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	n := d.inodes[k]
	if n == nil {
		n = &inode{key: k, fd: -1, access: unix.O_PATH, isDir: st.Mode&unix.S_IFMT == unix.S_IFDIR, stamp: stampOf(fd)}
		d.inodes[k] = n
	}
	if n.fd < 0 {
		n.fd = fd
	} else {
		unix.Close(fd)
	}
	if at.name != "" && !slices.Contains(d.locations[k], at) {
		if n.isDir || st.Nlink == 1 {
			delete(d.locations, k)
		}
		d.locate(k, at)
	}
	d.hold(n)
	return n, nil
}

// locate adds a location of an inode. d.mu is held.
func (d *Disk) locate(k key, at location) {
	d.locations[k] = append(d.locations[k], at)
	if dir := d.lastPath(at.dir, maxDepth); dir != "" {
		d.seen[filepath.Join(dir, at.name)] = true
	}
}

// vacate removes a location of an inode. d.mu is held.
func (d *Disk) vacate(k key, at location) {
	d.locations[k] = slices.DeleteFunc(d.locations[k], func(l location) bool { return l == at })
	if len(d.locations[k]) == 0 {
		delete(d.locations, k)
	}
}

// with calls f with the inodes pinned. It returns ESTALE if one is no longer on the disk.
func (d *Disk) with(f func() error, inodes ...*inode) error {
	for _, n := range inodes {
		if err := d.pin(n); err != nil {
			return err
		}
		defer d.unpin(n)
	}
	return f()
}

func (d *Disk) pin(n *inode) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n.fd < 0 {
		fd, err := d.reopen(n.key, maxDepth)
		if err == unix.ESTALE && d.locations[n.key] != nil { // moved or removed from outside
			d.rescan()
			fd, err = d.reopen(n.key, maxDepth)
		}
		if err != nil {
			return err
		}
		n.fd = fd
	}
	d.hold(n)
	return nil
}

// hold pins an inode that is open. d.mu is held.
func (d *Disk) hold(n *inode) {
	n.pins++
	n.refs++
	d.unlist(n)
}

func (d *Disk) unlist(n *inode) {
	if n.idle != nil {
		d.idle.Remove(n.idle)
		n.idle = nil
	}
}

func (d *Disk) unpin(n *inode) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n.pins--; n.pins == 0 {
		n.idle = d.idle.PushBack(n)
	}
	d.drop(n, 1)
	if d.idle.Len() > maxIdle {
		d.evict(d.idle.Front().Value.(*inode))
	}
}

func (d *Disk) evict(n *inode) {
	d.unlist(n)
	if n.fd >= 0 {
		unix.Close(n.fd)
		n.fd, n.access = -1, unix.O_PATH
	}
}

// reopen returns a new descriptor of an inode. d.mu is held.
func (d *Disk) reopen(k key, depth int) (int, error) {
	if n := d.inodes[k]; n != nil && n.fd >= 0 {
		return unix.FcntlInt(uintptr(n.fd), unix.F_DUPFD_CLOEXEC, 0)
	}
	if depth == 0 {
		return -1, unix.ESTALE
	}
	for _, at := range d.locations[k] {
		fd := -1
		dir, err := d.reopen(at.dir, depth-1)
		if err == nil {
			fd, err = openPath(dir, at.name)
			unix.Close(dir)
		}
		if err == unix.ESTALE || err == unix.ENOENT {
			continue
		}
		if err != nil {
			return -1, err
		}
		if found, _, _ := identify(fd, ""); found == k {
			return fd, nil
		}
		unix.Close(fd)
	}
	return -1, unix.ESTALE
}

// rescan rebuilds all locations from the directories. d.mu is held.
func (d *Disk) rescan() {
	clear(d.locations)
	var scan func(dir key, path string)
	scan = func(dir key, path string) {
		entries, _ := os.ReadDir(path)
		for _, e := range entries {
			path := filepath.Join(path, e.Name())
			if k, _, err := identify(unix.AT_FDCWD, path); err == nil {
				d.locate(k, location{dir, e.Name()})
				if e.IsDir() {
					scan(k, path)
				}
			}
		}
	}
	scan(d.root.key, d.root.link())
	scan(d.grave.key, d.grave.link())
}

// openFile makes the descriptor of a pinned inode usable for O_RDONLY or O_RDWR, and keeps it
// pinned until closeFile. It takes ownership of fd, which is open with that access mode.
func (d *Disk) openFile(n *inode, fd, access int) error {
	defer unix.Close(fd)
	d.mu.Lock()
	defer d.mu.Unlock()
	if n.access != unix.O_RDWR && n.access != access {
		if err := unix.Dup3(fd, n.fd, unix.O_CLOEXEC); err != nil {
			return err
		}
		n.access = access
	}
	n.opens++
	d.hold(n)
	return nil
}

func (d *Disk) closeFile(n *inode) {
	defer d.unpin(n)
	d.mu.Lock()
	defer d.mu.Unlock()
	// A file that is open for writing cannot be executed.
	if n.opens--; n.opens == 0 && n.access == unix.O_RDWR {
		if fd, err := n.open(unix.O_PATH); err == nil {
			unix.Dup3(fd, n.fd, unix.O_CLOEXEC)
			unix.Close(fd)
			n.access = unix.O_PATH
		}
	}
}

// retain takes a reference.
func (d *Disk) retain(n *inode) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n.refs++
}

// release drops references.
func (d *Disk) release(n *inode, refs int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.drop(n, refs)
}

// drop is release with d.mu held.
func (d *Disk) drop(n *inode, refs int) {
	if n.refs -= refs; n.refs > 0 {
		return
	}
	if d.inodes[n.key] == n {
		delete(d.inodes, n.key)
	}
	d.evict(n)
}

func fdPath(fd int) string { return "/proc/self/fd/" + strconv.Itoa(fd) }

// link returns a path to the pinned inode that works regardless of its current name, even if it has
// no name.
func (n *inode) link() string { return fdPath(n.fd) }

// open opens a new descriptor for the pinned file.
func (n *inode) open(flags int) (int, error) {
	for {
		fd, err := unix.Open(n.link(), flags|unix.O_CLOEXEC, 0)
		if err != unix.EINTR {
			return fd, err
		}
	}
}

// forceOpen opens the pinned file for reading and writing, even if its mode forbids that.
func (n *inode) forceOpen() (int, error) {
	fd, err := n.open(unix.O_RDWR)
	if err == unix.EACCES {
		var st unix.Stat_t
		if err = unix.Fstat(n.fd, &st); err == nil {
			if err = unix.Chmod(n.link(), 0o600); err == nil {
				defer unix.Chmod(n.link(), uint32(st.Mode&^unix.S_IFMT))
				fd, err = n.open(unix.O_RDWR)
			}
		}
	}
	return fd, err
}

// name returns the inode's current path relative to the root, or "" if it has no path below the
// root.
func (d *Disk) name(n *inode) string {
	if d.pin(n) != nil {
		return ""
	}
	defer d.unpin(n)
	d.mu.Lock()
	defer d.mu.Unlock()
	root, _ := os.Readlink(d.root.link())
	path, _ := os.Readlink(n.link())
	name, err := filepath.Rel(root, path)
	if err != nil || !filepath.IsLocal(name) {
		name = ""
	}
	if name == "" || strings.HasSuffix(name, " (deleted)") {
		// The descriptor follows the name by which it was opened, but there may be another link.
		if other := d.lastPath(n.key, maxDepth); other != "" {
			if k, _, _ := identify(d.root.fd, other); k == n.key {
				return other
			}
		}
	}
	return name
}

// lastPath returns the path below the root at which an inode was seen, or "". d.mu is held.
func (d *Disk) lastPath(k key, depth int) string {
	if k == d.root.key {
		return "."
	}
	if depth > 0 {
		for _, at := range d.locations[k] {
			if dir := d.lastPath(at.dir, depth-1); dir != "" {
				return filepath.Join(dir, at.name)
			}
		}
	}
	return ""
}
