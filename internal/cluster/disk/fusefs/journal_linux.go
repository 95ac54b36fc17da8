package fusefs

import (
	"sort"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/disk/durable"
)

// This file decides how much of the journal a sync commits. No other code does: a sweep's crash
// states use the answer that is stored in the recording.
//
// ext4 commits its journal for the sync of a directory. For a file, it waits only for the
// transaction with that file's last change (ext4_sync_file in Linux), and for fdatasync only the
// last change that is needed to read the data. Whether later changes are in the same transaction
// depends on timers and on other processes, so here they never are.

// sync makes a span of an open file durable, or a directory. dataOnly is the flag of fdatasync.
func (d *Disk) sync(n *inode, s span, dataOnly bool) error {
	if err := d.syncData(n, s); err != nil {
		return err
	}
	d.naming.Lock()
	defer d.naming.Unlock()
	n.mu.Lock()
	through := n.data.Layout
	n.mu.Unlock()
	switch {
	case n.isDir:
		d.commit()
	case dataOnly:
		d.commitThrough(through)
	default:
		d.commitThrough(max(through, n.changed))
	}
	return nil
}

// syncAll makes everything durable, except what a failed sync has lost. d.power is held.
func (d *Disk) syncAll() {
	for _, n := range d.unsynced() {
		d.syncData(n, durable.WholeFile)
	}
	d.naming.Lock()
	defer d.naming.Unlock()
	d.commit()
}

// commitThrough makes the journal durable up to and including a tick. d.naming is held.
func (d *Disk) commitThrough(t tick) {
	if t > d.committed {
		d.commitFirst(sort.Search(len(d.names), func(i int) bool { return d.names[i].at > t }))
		d.committed = t
	}
}

// presize records the first size that a blank file has just been given as a journal change, like a
// name. The kernel holds the file's lock, so no sync can intervene.
func (d *Disk) presize(n *inode) {
	defer d.begin()()
	n.mu.Lock()
	d.clean(n)
	n.data.Layout = d.now
	n.mu.Unlock()
	d.note(change{
		what: func() string { return "size of " + d.name(n) },
		undo: func() error { // any sync of the file would have committed this change, so the file has no durable data
			n.mu.Lock()
			defer n.mu.Unlock()
			fd, err := n.forceOpen()
			if err != nil {
				return err
			}
			defer unix.Close(fd)
			err = unix.Ftruncate(fd, 0)
			n.stamp = stampOf(fd)
			d.clean(n)
			d.closed(n).Reserve(nil)
			return err
		},
		uses: []*inode{n}, sizes: n,
	})
}
