package disk

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/runtime/volume"
)

// A Disk is a directory whose changes can be taken back to what a power failure
// would have left. Changes made through it are known; what others write into the
// directory counts as durable.
type Disk struct {
	root  *inode
	grave int // the directory for what was removed and may have to come back

	// power is held for reading by whoever changes something.
	power sync.RWMutex
	epoch int // how often the power has failed: connections of earlier ones change nothing any more

	faults atomic.Pointer[[]volume.Fault]
	hits   sync.Map // from the ID of a fault to an *atomic.Int64

	// Whoever needs several of the locks takes power first, then naming, that of an
	// inode, and mu.

	naming sync.Mutex
	names  []change // since the last sync of anything, in order
	buried int      // so far: names in the grave

	mu     sync.Mutex
	inodes map[key]*inode
	dirty  map[*inode]bool // those with data that are not durable
	kept   int64           // bytes that are only kept to go back
	last   lastWrite
}

// A key tells inodes apart. It is not used again as long as somebody has the inode open.
type key struct{ dev, ino uint64 }

// An inode is a file, directory or anything else that has a name. It exists as long
// as a connection or the log refers to it.
type inode struct {
	key  key
	fd   int // O_PATH
	refs int // under Disk.mu

	buried int // of its names are in the grave; under Disk.mu

	mu   sync.Mutex
	gone bool // it has no name any more, and never will: nothing needs to be kept
	data data
}

// keptMost is how many bytes are kept to go back. When there are more, all is made
// durable: a kernel, too, writes back by itself sooner or later.
const keptMost = 1 << 30

// New returns the disk that a directory is. grave is a directory on the same file
// system; it is made, and emptied by Close.
func New(dir, grave string) (*Disk, error) {
	if err := os.MkdirAll(grave, 0o700); err != nil {
		return nil, err
	}
	d := &Disk{inodes: make(map[key]*inode), dirty: make(map[*inode]bool)}
	var err error
	if d.grave, err = unix.Open(grave, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0); err != nil {
		return nil, &os.PathError{Op: "open", Path: grave, Err: err}
	}
	if d.root, err = d.find(unix.AT_FDCWD, dir); err != nil {
		unix.Close(d.grave)
		return nil, &os.PathError{Op: "open", Path: dir, Err: err}
	}
	return d, nil
}

// find returns the inode that a name leads to, with one more reference.
func (d *Disk) find(dir int, name string) (*inode, error) {
	fd, err := unix.Openat(dir, name, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		unix.Close(fd)
		return nil, err
	}
	k := key{uint64(st.Dev), st.Ino}
	d.mu.Lock()
	defer d.mu.Unlock()
	if n := d.inodes[k]; n != nil {
		unix.Close(fd)
		n.refs++
		return n, nil
	}
	n := &inode{key: k, fd: fd, refs: 1}
	d.inodes[k] = n
	return n, nil
}

// release gives back references.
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
	delete(d.inodes, n.key)
	unix.Close(n.fd)
}

// link is a path that leads to the inode, whatever its name is now, and even if it has none.
func (n *inode) link() string { return "/proc/self/fd/" + strconv.Itoa(n.fd) }

// open opens the file anew.
func (n *inode) open(flags int) (int, error) {
	for {
		fd, err := unix.Open(n.link(), flags|unix.O_CLOEXEC, 0)
		if err != unix.EINTR {
			return fd, err
		}
	}
}

// name is the path of the inode below the root, as it is now; "" if it has none there.
func (d *Disk) name(n *inode) string {
	path, err := os.Readlink(n.link())
	if err != nil {
		return ""
	}
	return d.below(path)
}

// below is a path as seen from the root; "" if it is not below that.
func (d *Disk) below(path string) string {
	root, err := os.Readlink(d.root.link())
	if err != nil {
		return ""
	}
	rel, err := filepath.Rel(root, path)
	if err != nil || !filepath.IsLocal(rel) {
		return ""
	}
	return rel
}

// errOff is what a connection gets from whose disk the power was taken.
const errOff = unix.EIO

// change has f change something, unless the power has failed since a connection was made.
func (d *Disk) change(epoch int, f func() error) error {
	d.power.RLock()
	defer d.power.RUnlock()
	if d.epoch != epoch {
		return errOff
	}
	return f()
}

// Sync makes everything durable, as a kernel that is shut down does.
func (d *Disk) Sync() {
	d.power.Lock()
	defer d.power.Unlock()
	d.settle()
}

// settle makes everything durable. d.power is held for writing.
func (d *Disk) settle() {
	for _, n := range d.unsynced() {
		d.syncData(n)
	}
	d.commit()
}

// unsynced are the files with data that are not durable.
func (d *Disk) unsynced() []*inode {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Collect(maps.Keys(d.dirty))
}

// relieve makes everything durable when too much is kept to go back.
func (d *Disk) relieve() {
	d.mu.Lock()
	full := d.kept > keptMost
	d.mu.Unlock()
	if full {
		d.Sync()
	}
}

// Close gives back what the disk holds. The directory stays as it is.
func (d *Disk) Close() error {
	d.Sync()
	var err error
	for _, n := range d.unsynced() { // what a failed sync has lost
		n.mu.Lock()
		d.mu.Lock()
		d.clean(n)
		d.mu.Unlock()
		n.mu.Unlock()
	}
	d.release(d.root, 1)
	if path, e := os.Readlink("/proc/self/fd/" + strconv.Itoa(d.grave)); e == nil {
		err = os.Remove(path)
		if errors.Is(err, os.ErrNotExist) {
			err = nil
		}
	}
	unix.Close(d.grave)
	return err
}
