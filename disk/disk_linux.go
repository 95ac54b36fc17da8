package disk

import (
	"container/list"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// A Disk is a directory whose changes can be taken back to what a power failure
// would have left. Changes made through it are known; what others write into the
// directory counts as durable.
type Disk struct {
	dir   string
	root  *inode // pinned; replaced under both power and mu
	grave *inode // pinned: the directory for what was removed and may have to come back
	undo  *undoFile

	// power is held for reading by whoever changes something.
	power sync.RWMutex
	epoch int // how often the power has failed: connections of earlier ones change nothing any more

	faults atomic.Pointer[faultSet] // nil if there are none
	hits   sync.Map                 // from the ID of a fault to an *atomic.Int64

	triggers triggers
	points   points
	// clock orders the entries of the journal, which are changes of names and of sizes.
	clock atomic.Int64

	// Whoever needs several of the locks takes power first, then naming, that of an
	// inode, and mu.

	naming    sync.Mutex
	names     []change // that are not durable, in order
	buried    int      // so far: names in the grave
	now       tick     // of the changes that are being noted: a rename may be two
	committed tick     // the last one that is durable

	mu        sync.Mutex
	inodes    map[key]*inode
	dirty     map[*inode]bool // those with data that are not durable
	last      lastWrite
	powerless bool      // a trigger has taken the power: no later write is the last one
	idle      list.List // of the inodes that are open and not pinned, least recently used first
	locations map[key][]location
	reserved  map[key]spans   // by fallocate
	seen      map[string]bool // all paths that have existed
	kept      []string        // for the next Lost.Kept
}

// New returns the disk that a directory is. grave is a directory on the same file
// system; it is made, and emptied by Close.
func New(dir, grave string) (*Disk, error) {
	if err := os.MkdirAll(grave, 0o700); err != nil {
		return nil, err
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	d := &Disk{
		dir: dir, inodes: make(map[key]*inode), dirty: make(map[*inode]bool),
		locations: make(map[key][]location), reserved: make(map[key]spans), seen: make(map[string]bool),
	}
	if d.grave, err = d.findDir(grave); err != nil {
		return nil, err
	}
	if d.root, err = d.findDir(dir); err != nil {
		d.unpin(d.grave)
		return nil, err
	}
	if d.undo, err = newUndoFile(grave); err != nil {
		d.unpin(d.grave)
		d.unpin(d.root)
		return nil, err
	}
	d.clock.Store(1) // 0 stands for no tick
	return d, nil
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
	d.syncAll()
}

// unsynced are the files with data that are not durable.
func (d *Disk) unsynced() []*inode {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Collect(maps.Keys(d.dirty))
}

// abandon accepts the directory as it is, even what a failed sync has lost. d.power is held for writing.
func (d *Disk) abandon() {
	for _, n := range d.unsynced() {
		n.mu.Lock()
		d.clean(n)
		n.mu.Unlock()
	}
	d.commit()
}

// Close gives back what the disk holds. The directory stays as it is.
func (d *Disk) Close() error {
	d.power.Lock()
	defer d.power.Unlock()
	d.abandon()
	d.epoch++
	d.undo.file.Close()
	d.unpin(d.root)
	var err error
	if path, e := os.Readlink(d.grave.link()); e == nil {
		err = os.Remove(path)
		if errors.Is(err, os.ErrNotExist) {
			err = nil
		}
	}
	d.unpin(d.grave)
	return err
}
