package fusefs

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

	"github.com/distkit/dist/internal/cluster/disk/durable"
)

// A Disk is a directory that can be rolled back to the state that a power failure would leave. It tracks the
// changes made through it; changes that other processes make directly in the directory count as durable.
type Disk struct {
	dir   string
	root  *inode // pinned; replaced under both power and mu
	grave *inode // pinned: the directory that holds removed files, which a rollback may have to restore
	undo  *undoFile

	// power is held for reading during every change to the disk.
	power sync.RWMutex
	epoch int // the number of power failures; connections from earlier epochs can no longer make changes

	faults atomic.Pointer[faultSet] // nil if there are none
	hits   sync.Map                 // maps a fault's ID to its number of hits, an *atomic.Int64

	triggers triggers
	points   points
	// clock orders the entries of the journal, which are changes of names and of sizes.
	clock atomic.Int64

	// The lock order is power, naming, an inode's mu, and then mu.

	naming    sync.Mutex
	names     []change // the changes that are not yet durable, in order
	buried    int      // the number of names moved to the grave so far
	now       tick     // the tick of the changes being recorded; a rename may record two
	committed tick     // the last durable tick

	mu        sync.Mutex
	inodes    map[key]*inode
	dirty     map[*inode]bool // the inodes with unsynced data
	last      lastWrite
	powerless bool      // a trigger has cut the power, so later writes do not replace last
	idle      list.List // the inodes that are open and not pinned, least recently used first
	locations map[key][]location
	reserved  map[key]durable.Spans // the space reserved by fallocate
	seen      map[string]bool       // all paths that have existed
	kept      []string              // for the next Lost.Kept
}

// New returns a Disk for the directory dir. grave must be a path on the same file system. New creates that
// directory, and Close empties it.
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
		locations: make(map[key][]location), reserved: make(map[key]durable.Spans), seen: make(map[string]bool),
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

// errOff is the error for requests on a connection whose disk has lost power.
const errOff = unix.EIO

// change calls f to make a change, unless the power has failed since the connection's epoch.
func (d *Disk) change(epoch int, f func() error) error {
	d.power.RLock()
	defer d.power.RUnlock()
	if d.epoch != epoch {
		return errOff
	}
	return f()
}

// Sync makes everything durable, as a clean shutdown does.
func (d *Disk) Sync() {
	d.power.Lock()
	defer d.power.Unlock()
	d.syncAll()
}

// unsynced returns the files with unsynced data.
func (d *Disk) unsynced() []*inode {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Collect(maps.Keys(d.dirty))
}

// abandon treats the directory's current state as durable, including data that a failed sync has lost. d.power is
// held for writing.
func (d *Disk) abandon() {
	for _, n := range d.unsynced() {
		n.mu.Lock()
		d.clean(n)
		n.mu.Unlock()
	}
	d.commit()
}

// Close releases the disk's resources. It leaves the directory as it is.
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
