package fusefs

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// A change is a journal entry: a change to names, or to other metadata such as modes, owners and
// extended attributes.
type change struct {
	what    func() string // describes the change, as in "create a"; called after all later changes have been undone
	undo    func() error
	uses    []*inode // the inodes that must be pinned during undo
	grave   string   // the grave's name for the removed inode, which is uses[0]; "" if nothing was removed
	entries []entry  // the directory entries as the change left them
	creates *inode   // the inode that the change creates, or nil
	sizes   *inode   // the inode that gets its first size from the change, or nil
	at      tick
}

// An entry is a name in a directory, and the inode that it refers to.
type entry struct {
	dir  *inode
	name string
	n    *inode // nil if the name does not exist
}

// begin must be called before changing names in the pinned directories and recording the change.
// Call end afterwards.
func (d *Disk) begin(dirs ...*inode) (end func()) {
	d.naming.Lock()
	for _, dir := range dirs {
		d.reconcile(dir)
	}
	d.now = tick(d.clock.Add(1))
	return func() {
		for _, dir := range dirs {
			dir.restamp()
		}
		d.naming.Unlock()
	}
}

// note adds a change to the journal, so that a power failure undoes it. d.naming is held.
func (d *Disk) note(c change) {
	d.mu.Lock()
	for _, n := range c.uses {
		n.refs++
		n.changed = d.now
	}
	d.mu.Unlock()
	c.at = d.now
	d.names = append(d.names, c)
}

// forget releases the inodes that a change refers to.
func (d *Disk) forget(c change) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if c.creates != nil {
		c.creates.fresh = false
	}
	for _, n := range c.uses {
		d.drop(n, 1)
	}
}

// commit makes all changes of names durable. d.naming is held, or d.power for writing.
func (d *Disk) commit() { d.commitFirst(len(d.names)) }

// commitFirst is like commit, but commits only the oldest count changes.
func (d *Disk) commitFirst(count int) {
	names := d.names[:count]
	defer clear(names)
	d.names = d.names[count:]
	if d.committed = tick(d.clock.Load()); len(d.names) > 0 {
		d.committed = d.names[0].at - 1
	}
	for _, c := range names {
		if c.grave != "" {
			d.exhume(c)
		}
		d.forget(c)
	}
}

// exhume permanently deletes the grave's entry for a removal.
func (d *Disk) exhume(c change) {
	n := c.uses[0]
	var st unix.Stat_t
	last := n.isDir || unix.Fstatat(d.grave.fd, c.grave, &st, unix.AT_SYMLINK_NOFOLLOW) == nil && st.Nlink == 1
	d.unlink(entry{d.grave, c.grave, n})
	d.mu.Lock()
	n.buried--
	d.mu.Unlock()
	if last {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.data.Gone = true
		d.clean(n)
	}
}

// reclaim frees the space of a temporary file that the kernel has forgotten. Otherwise a node that
// never syncs would fill the machine's disk with the files that it has removed.
func (d *Disk) reclaim(n *inode) {
	defer d.begin()()
	var st unix.Stat_t
	d.mu.Lock()
	named := n.buried == 0 && d.locations[n.key] != nil
	d.mu.Unlock()
	if named || d.pin(n) != nil {
		return
	}
	defer d.unpin(n)
	if unix.Fstat(n.fd, &st) != nil || st.Mode&unix.S_IFMT != unix.S_IFREG || int(st.Nlink) > n.buried {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case st.Nlink == 0:
		d.clean(n)
	// A reordering may keep the file's data and lose its removal.
	case n.fresh && d.reordering() == nil && unix.Truncate(n.link(), 0) == nil:
		// Its creation and its sizes are still in the journal, so it may come back without its data.
		unix.Truncate(n.link(), st.Size)
		n.data.DropContents(d.closed(n))
	default:
		return
	}
	n.stamp = stampOf(n.fd)
	d.closed(n).Reserve(nil)
}

// path returns the path of a name, relative to the root.
func (d *Disk) path(dir *inode, name string) string { return filepath.Join(d.name(dir), name) }

// unlink removes an entry of a pinned directory.
func (d *Disk) unlink(e entry) error {
	d.mu.Lock()
	d.vacate(e.n.key, location{e.dir.key, e.name})
	d.mu.Unlock()
	if e.n.isDir {
		return unix.Unlinkat(e.dir.fd, e.name, unix.AT_REMOVEDIR)
	}
	return unix.Unlinkat(e.dir.fd, e.name, 0)
}

// swap exchanges the inodes of two entries. b may be vacant. All inodes are pinned.
func (d *Disk) swap(a, b entry) error {
	flags := uint(unix.RENAME_EXCHANGE)
	if b.n == nil {
		flags = 0
	}
	d.mu.Lock() // so that no inode is reopened by its old location
	defer d.mu.Unlock()
	if err := unix.Renameat2(a.dir.fd, a.name, b.dir.fd, b.name, flags); err != nil {
		return err
	}
	from, to := location{a.dir.key, a.name}, location{b.dir.key, b.name}
	d.vacate(a.n.key, from)
	d.locate(a.n.key, to)
	if b.n != nil {
		d.vacate(b.n.key, to)
		d.locate(b.n.key, from)
	}
	return nil
}

// holding returns a copy of the entry that refers to another inode.
func (e entry) holding(n *inode) entry { return entry{e.dir, e.name, n} }

// bury moves an entry to the grave. A rollback restores it to the vacant entry home.
func (d *Disk) bury(e, home entry) error {
	n := e.n
	d.buried++
	grave := entry{d.grave, strconv.Itoa(d.buried), nil}
	defer n.restamp() // moving a directory may change its time
	if err := d.swap(e, grave); err != nil {
		return err
	}
	d.mu.Lock()
	n.buried++
	d.mu.Unlock()
	d.note(change{
		what: func() string { return "remove " + d.path(home.dir, home.name) },
		undo: func() error {
			d.mu.Lock()
			n.buried--
			d.mu.Unlock()
			return d.swap(grave.holding(n), home)
		},
		uses: []*inode{n, home.dir}, grave: grave.name, entries: []entry{home},
	})
	return nil
}

// remove removes a name. A directory must be empty.
func (d *Disk) remove(dir *inode, name string, isDir bool) error {
	defer d.begin(dir)()
	if isDir {
		if err := mustBeEmpty(dir, name); err != nil {
			return err
		}
	}
	n, err := d.find(dir, name)
	if err != nil {
		return err
	}
	defer d.unpin(n)
	d.reconcile(n)
	return d.bury(entry{dir, name, n}, entry{dir, name, nil})
}

func mustBeEmpty(dir *inode, name string) error {
	f, err := os.Open(filepath.Join(dir.link(), name))
	if err != nil {
		return err
	}
	defer f.Close()
	if names, _ := f.Readdirnames(1); len(names) > 0 {
		return unix.ENOTEMPTY
	}
	return nil
}

// rename renames as renameat2 does.
func (d *Disk) rename(from *inode, old string, to *inode, name string, flags uint) (err error) {
	if flags&^(unix.RENAME_EXCHANGE|unix.RENAME_NOREPLACE) != 0 {
		return unix.EINVAL
	}
	defer d.begin(from, to)()
	exchange := flags&unix.RENAME_EXCHANGE != 0
	a, b := entry{from, old, nil}, entry{to, name, nil}
	if a.n, err = d.find(from, old); err != nil {
		return err
	}
	defer d.unpin(a.n)
	d.reconcile(a.n)
	if b.n, err = d.find(to, name); err == nil {
		defer d.unpin(b.n)
		d.reconcile(b.n)
	} else if err != unix.ENOENT || exchange {
		return err
	}
	switch {
	case b.n != nil && flags&unix.RENAME_NOREPLACE != 0:
		return unix.EEXIST
	case a.n == b.n: // two names of one file: both stay
		return nil
	case b.n == nil || exchange:
	case b.n.isDir && !a.n.isDir:
		return unix.EISDIR
	case a.n.isDir && !b.n.isDir:
		return unix.ENOTDIR
	case b.n.isDir:
		if err := mustBeEmpty(to, name); err != nil {
			return err
		}
	}
	// Swap first, so that a process outside the node never finds the new name missing.
	if err := d.swap(a, b); err != nil {
		return err
	}
	a.n, b.n = b.n, a.n
	if a.n != nil && !exchange {
		if err := d.bury(a, b.holding(nil)); err != nil {
			d.swap(b, a)
			return err
		}
		a.n = nil
	}
	d.note(change{
		what:    func() string { return "rename " + d.path(from, old) + " to " + d.path(to, name) },
		undo:    func() error { return d.swap(b, a) },
		uses:    slices.DeleteFunc([]*inode{from, to, a.n, b.n}, func(n *inode) bool { return n == nil }),
		entries: []entry{a, b},
	})
	for _, e := range []entry{a, b} {
		if e.n != nil && e.n.isDir {
			e.n.restamp() // its ".." has changed
			d.survey(d.path(e.dir, e.name))
		}
	}
	return nil
}

// make calls f to create a name, and records the change. what is "create" or "link".
func (d *Disk) make(what string, dir *inode, name string, f func() error) error {
	defer d.begin(dir)()
	if err := f(); err != nil {
		return err
	}
	n, err := d.find(dir, name)
	if err != nil {
		os.Remove(filepath.Join(dir.link(), name)) // otherwise the name would be durable
		return err
	}
	defer d.unpin(n)
	e := entry{dir, name, n}
	c := change{
		what: func() string { return what + " " + d.path(dir, name) },
		undo: func() error {
			if err := d.unlink(e); err != unix.ENOTEMPTY { // keep files that were put there from outside
				return err
			}
			return nil
		},
		uses: []*inode{dir, n}, entries: []entry{e},
	}
	if what == "create" {
		n.fresh, c.creates = true, n
		n.mu.Lock()
		n.data.Blank, n.data.Layout = true, d.now
		n.mu.Unlock()
	}
	d.reconcile(n)
	d.note(c)
	return nil
}

// amend calls f to change an inode's metadata, and records the change with its undo function.
func (d *Disk) amend(what string, n *inode, f, undo func() error) error {
	defer d.begin()()
	if err := f(); err != nil {
		return err
	}
	d.note(change{
		what: func() string { return what + " of " + d.name(n) },
		undo: undo, uses: []*inode{n},
	})
	return nil
}
