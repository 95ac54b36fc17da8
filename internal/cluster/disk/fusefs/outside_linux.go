package fusefs

import (
	"slices"

	"golang.org/x/sys/unix"
)

// The test sees the plain directory, and may restore a backup there or damage a file. Such a change
// counts as synced: a power failure undoes neither that change nor the earlier changes that it
// depends on.

// A stamp shows whether a file or directory has been changed.
type stamp struct {
	size  int64
	mtime unix.Timespec
}

func stampOf(fd int) stamp {
	var st unix.Stat_t
	unix.Fstat(fd, &st)
	return stamp{st.Size, st.Mtim}
}

// restamp updates the stamp of a pinned inode after a change through the disk.
func (n *inode) restamp() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stamp = stampOf(n.fd)
}

// edit calls f to change the data of a pinned file, with n.mu held.
func (d *Disk) edit(n *inode, f func() error) error {
	if d.keepData(n) {
		d.naming.Lock()
		d.keepNames(map[*inode]bool{n: true})
		d.naming.Unlock()
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	err := f()
	n.stamp = stampOf(n.fd)
	return err
}

// setTimes sets the times of a pinned inode, which must not look like a change from outside.
func (d *Disk) setTimes(n *inode, times []unix.Timespec) error {
	defer d.begin()()
	d.reconcile(n)
	n.mu.Lock()
	defer n.mu.Unlock()
	err := unix.UtimesNanoAt(unix.AT_FDCWD, n.link(), times, 0)
	n.stamp = stampOf(n.fd)
	return err
}

// reconcile accounts for outside changes to a pinned inode. It must be called before a change of
// names that involves the inode. d.naming is held.
func (d *Disk) reconcile(n *inode) {
	if d.keepData(n) {
		d.keepNames(map[*inode]bool{n: true})
	}
}

// reconcileAll accounts for all outside changes before a power failure. d.power is held for
// writing.
func (d *Disk) reconcileAll() {
	inodes := d.unsynced()
	for _, c := range d.names {
		inodes = append(inodes, c.uses...)
	}
	// A file may have lost the name by which it is known, and have another link.
	if slices.ContainsFunc(inodes, func(n *inode) bool { return n.buried == 0 && d.name(n) == "" }) {
		d.mu.Lock()
		d.rescan()
		d.mu.Unlock()
	}
	changed := make(map[*inode]bool)
	for _, n := range inodes {
		if _, done := changed[n]; !done {
			err := d.with(func() error {
				changed[n] = d.keepData(n) || n.buried == 0 && d.name(n) == ""
				return nil
			}, n)
			changed[n] = changed[n] || err == unix.ESTALE
		}
	}
	d.keepNames(changed)
}

// keepData reports whether a pinned inode was changed from outside, and makes its data durable if so.
func (d *Disk) keepData(n *inode) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := stampOf(n.fd)
	if now == n.stamp {
		return false
	}
	n.stamp = now
	if n.data.ChangedOutside(d.closed(n)) {
		d.noteKept("data of " + d.name(n))
	}
	return true
}

// keepNames commits the log up to the last change that cannot be undone without disturbing a change
// from outside. Committing only that change could leave a state that no journal can produce. Only
// inodes in the map are examined. d.naming is held, or d.power for writing.
func (d *Disk) keepNames(changed map[*inode]bool) {
	superseded := make(map[location]bool)
	for i, c := range slices.Backward(d.names) {
		conflict := changed[c.sizes]
		for _, e := range c.entries {
			at := location{e.dir.key, e.name}
			conflict = conflict || changed[e.n]
			if dirChanged, examine := changed[e.dir]; examine && !superseded[at] {
				// A removed file must not come back into a directory that was wiped or restored.
				conflict = conflict || dirChanged && c.grave != "" || !d.intact(e)
			}
			superseded[at] = true
		}
		if conflict {
			for _, c := range d.names[:i+1] {
				d.noteKept(c.what())
			}
			d.commitFirst(i + 1)
			return
		}
	}
}

// intact reports whether a directory entry is as a change left it.
func (d *Disk) intact(e entry) bool {
	var found key
	err := d.with(func() (err error) {
		found, _, err = identify(e.dir.fd, e.name)
		return err
	}, e.dir)
	if e.n == nil {
		return err == unix.ENOENT
	}
	return found == e.n.key
}

func (d *Disk) noteKept(what string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.kept = append(d.kept, what)
}

// followRoot resets the disk if its directory has been replaced by another, and leaves the old
// directory as it is. d.power is held for writing.
func (d *Disk) followRoot() error {
	root, err := d.findDir(d.dir)
	if err != nil {
		return err
	}
	old := d.root
	defer d.unpin(old)
	if root != old {
		d.abandon()
		d.epoch++
		d.mu.Lock()
		d.root = root
		d.mu.Unlock()
	}
	return nil
}
