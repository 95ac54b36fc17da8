//go:build linux && (amd64 || arm64)

package memfs

import (
	"cmp"
	"slices"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/disk/diskproto"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file changes names and attributes.

// A Guard returns an error unless a process has some kinds of access to an inode, such as R_OK. A nil Guard allows everything.
type Guard func(n *Inode, access uint32) syscall.Errno

func (g Guard) check(n *Inode, access uint32) syscall.Errno {
	if g == nil {
		return 0
	}
	return g(n, access)
}

// A Caller is a process that uses the file system.
type Caller struct {
	PID    int
	Disk   *Disk  // its own, whose faults it meets; may be nil. Its changes to any other disk count as synced.
	Kill   func() // ends the process, for a trigger
	Memory *Memory
	Guard  Guard
	// IsFenced says that it has exited, but may still run. What it was waiting for its disk to do does not happen.
	IsFenced bool

	points point.Namer
}

// owns reports whether the caller's changes to an inode can fail, and be lost.
func (c *Caller) owns(n *Inode) bool { return n.disk != nil && n.disk == c.Disk }

// IsOnDisk reports whether an inode is on the caller's own disk.
func (c *Caller) IsOnDisk(n *Inode) bool { return c.owns(n) }

// prepare runs the check of a change of names, applies the faults, and checks again, since time may have passed.
// On a real disk, faults see only what Linux passes on to the file system, and that includes a directory that is not empty.
func (c *Caller) prepare(verb string, check func() syscall.Errno, entries ...Entry) syscall.Errno {
	errno := check()
	reachesFileSystem := errno == 0 || errno == syscall.ENOTEMPTY
	if reachesFileSystem && slices.ContainsFunc(entries, Entry.isReadOnly) {
		return syscall.EROFS
	}
	if !reachesFileSystem || !c.owns(entries[0].dir) {
		return errno
	}
	r := request{op: diskproto.Write, verb: verb, needsSpace: verb == "create" || verb == "link"}
	for _, e := range entries {
		r.names = append(r.names, e.pathFrom(c.Disk.root))
	}
	if errno := c.Disk.admit(c, r); errno != 0 {
		return errno
	}
	return check()
}

// A binding is the new meaning of a name; a nil inode removes it.
type binding struct {
	link
	inode *Inode
}

// rebind changes some names at once.
func (c *Caller) rebind(verb string, bindings ...binding) {
	var before []binding
	var involved []*Inode
	for _, b := range bindings {
		old := b.dir.Child(b.name)
		before, involved = append(before, binding{b.link, old}), append(involved, b.dir, b.inode, old)
		b.dir.Modified = b.dir.fs.Now()
	}
	apply := func(bindings []binding) {
		for _, b := range bindings {
			b.set(b.inode)
		}
	}
	apply(bindings)
	updateOpenFiles(before, bindings)
	notifyRebind(before, bindings)
	replaces := len(before) > 1 && before[1].inode != nil && bindings[0].inode == nil
	if replaces { // for the report; the next entry undoes both
		c.journal(change{undo: func() {}, what: func() string { return "remove " + before[1].pathFrom(c.Disk.root) }, involved: []*Inode{before[1].dir}})
	}
	c.journal(change{
		joined: replaces,
		undo:   func() { apply(before) },
		what: func() string {
			what := verb + " " + before[0].pathFrom(c.Disk.root)
			if len(before) > 1 {
				what += " to " + before[1].pathFrom(c.Disk.root)
			}
			return what
		},
		involved: involved,
	})
}

// vacant returns an error unless a name can be created.
func (c *Caller) vacant(e Entry, isDir bool) syscall.Errno {
	switch {
	case e.Inode() != nil:
		return syscall.EEXIST
	case e.dir.Links() == 0, e.mustBeDir && !isDir:
		return syscall.ENOENT
	}
	return c.Guard.check(e.dir, unix.W_OK)
}

// Create creates an inode of any type. target is that of a symbolic link.
func (c *Caller) Create(e Entry, mode uint32, target string) (*Inode, syscall.Errno) {
	if errno := c.prepare("create", func() syscall.Errno { return c.vacant(e, mode&syscall.S_IFMT == syscall.S_IFDIR) }, e); errno != 0 {
		return nil, errno
	}
	n := e.dir.fs.newInode(mode)
	n.Target = target
	c.rebind("create", binding{e.link, n})
	n.data.Blank, n.data.Layout = c.owns(n), n.changed
	return n, 0
}

// Link gives an inode another name.
func (c *Caller) Link(n *Inode, e Entry) syscall.Errno {
	errno := c.prepare("link", func() syscall.Errno {
		switch errno := c.vacant(e, false); {
		case errno != 0:
			return errno
		case n.disk != e.dir.disk, n.IsGenerated(), n.IsAnonymous():
			return syscall.EXDEV
		case n.IsDir():
			return syscall.EPERM
		case n.Links() == 0:
			return syscall.ENOENT
		}
		return 0
	}, e)
	if errno == 0 {
		c.rebind("link", binding{e.link, n})
	}
	return errno
}

// replaceable returns an error unless an inode can be removed, or replaced, by a call that is or is not for a directory.
func (n *Inode) replaceable(isDir bool) syscall.Errno {
	switch {
	case isDir && !n.IsDir():
		return syscall.ENOTDIR
	case !isDir && n.IsDir():
		return syscall.EISDIR
	case isDir && len(n.Names()) > 0:
		return syscall.ENOTEMPTY
	}
	return 0
}

// Remove is rmdir(2) or unlink(2).
func (c *Caller) Remove(e Entry, isDir bool) syscall.Errno {
	if isDir && e.name == ".." {
		return syscall.ENOTEMPTY
	}
	errno := c.prepare("remove", func() syscall.Errno {
		switch n, errno := e.existing(); {
		case errno != 0:
			return errno
		case isDir && e.name == ".":
			return syscall.EINVAL
		case isDir && c.owns(n) && n == c.Disk.root: // a mount point
			return syscall.EBUSY
		case !isDir && n.IsDir() && (e.mustBeDir || e.isDots()):
			return syscall.EISDIR
		default:
			return cmp.Or(c.Guard.check(e.dir, unix.W_OK), n.replaceable(isDir))
		}
	}, e)
	if errno == 0 {
		c.rebind("remove", binding{e.link, nil})
	}
	return errno
}

// Rename is renameat2(2).
func (c *Caller) Rename(from, to Entry, flags int) syscall.Errno {
	if old := to.Inode(); old != nil && (old == from.Inode() || from.dir.pathFrom(old) != "") { // Linux needs no file system for these
		return c.checkRename(from, to, flags)
	}
	errno := c.prepare("rename", func() syscall.Errno { return c.checkRename(from, to, flags) }, from, to)
	if errno != 0 || from.Inode() == to.Inode() {
		return errno
	}
	var left *Inode
	if flags == unix.RENAME_EXCHANGE {
		left = to.Inode()
	}
	c.rebind("rename", binding{from.link, left}, binding{to.link, from.Inode()})
	return 0
}

func (e Entry) isDots() bool { return e.name == "." || e.name == ".." }

func (c *Caller) checkRename(from, to Entry, flags int) syscall.Errno {
	exchange, old := flags == unix.RENAME_EXCHANGE, to.Inode()
	switch n := from.Inode(); {
	case flags != 0 && flags != unix.RENAME_NOREPLACE && !exchange:
		return syscall.EINVAL
	case c.owns(from.dir) != c.owns(to.dir):
		return syscall.EXDEV
	case from.isDots(), to.isDots() && flags != unix.RENAME_NOREPLACE:
		return syscall.EBUSY
	case n == nil && !to.isDots():
		return syscall.ENOENT
	case old != nil && flags == unix.RENAME_NOREPLACE:
		return syscall.EEXIST
	case old == nil && exchange, to.dir.Links() == 0:
		return syscall.ENOENT
	case from.mustBeDir && !n.IsDir(),
		to.mustBeDir && !exchange && !n.IsDir(),
		to.mustBeDir && exchange && !old.IsDir():
		return syscall.ENOTDIR
	case to.dir.pathFrom(n) != "", exchange && from.dir.pathFrom(old) != "":
		return syscall.EINVAL
	case old == n:
		return 0
	case old != nil && from.dir.pathFrom(old) != "":
		return syscall.ENOTEMPTY
	}
	if errno := cmp.Or(c.Guard.check(from.dir, unix.W_OK), c.Guard.check(to.dir, unix.W_OK)); errno != 0 {
		return errno
	}
	switch n := from.Inode(); {
	case old == nil:
		return c.checkMove(n, to.dir)
	case exchange:
		return cmp.Or(c.checkMove(n, to.dir), c.checkMove(old, from.dir))
	case old.IsDir() != n.IsDir():
		return old.replaceable(n.IsDir())
	default:
		return cmp.Or(c.checkMove(n, to.dir), old.replaceable(n.IsDir()))
	}
}

// checkMove returns an error if a move to another directory would change a ".." that the caller cannot write.
func (c *Caller) checkMove(n, to *Inode) syscall.Errno {
	if !n.IsDir() || n.Child("..") == to {
		return 0
	}
	return c.Guard.check(n, unix.W_OK)
}

// Chmod sets the permissions of an inode.
func (c *Caller) Chmod(d Dentry, permissions uint32) syscall.Errno {
	n := d.Inode
	errno := c.ChangeAttributes(n)
	if before := n.Mode; errno == 0 && before&^syscall.S_IFMT != permissions {
		n.Mode = before&syscall.S_IFMT | permissions
		c.journal(change{
			undo: func() { n.Mode = before }, what: func() string { return "mode of " + n.pathFrom(n.disk.root) }, involved: []*Inode{n},
		})
	}
	if errno == 0 {
		d.notify(syscall.IN_ATTRIB)
	}
	return errno
}

// Chown journals a change of owner, but keeps the owner: a simulation has one user.
func (c *Caller) Chown(d Dentry) syscall.Errno {
	n := d.Inode
	errno := c.ChangeAttributes(n)
	if errno == 0 {
		d.notify(syscall.IN_ATTRIB)
		c.journal(change{undo: func() {}, what: func() string { return "owner of " + n.pathFrom(n.disk.root) }, involved: []*Inode{n}})
	}
	return errno
}

// SetModified sets the modification time of an inode. withAccess says that the call sets the time of access too, which is not kept.
func (d Dentry) SetModified(to time.Duration, withAccess bool) {
	if d.Inode.Modified = to; withAccess {
		d.notify(syscall.IN_ATTRIB)
	} else {
		d.notify(syscall.IN_MODIFY)
	}
}

// ChangeAttributes applies the faults to a change of an inode's times or owner.
func (c *Caller) ChangeAttributes(n *Inode) syscall.Errno {
	return c.admit(n, request{op: diskproto.Write, verb: "change attributes of"})
}
