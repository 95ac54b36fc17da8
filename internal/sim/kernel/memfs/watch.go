//go:build linux && (amd64 || arm64)

package memfs

import (
	"slices"
	"syscall"
)

// A Watcher is told of the events of inotify(7) on an inode: opens, and changes of contents and of entries.
type Watcher interface {
	// Notify gets the name of the entry if the inode is a directory. The two halves of a rename have the same cookie, and no
	// other event has it. The mask also has IN_EXCL_UNLINK if a watch with that flag does not get the event.
	Notify(mask, cookie uint32, name string)
}

// Watch adds a watcher.
func (n *Inode) Watch(w Watcher) { n.watchers = append(n.watchers, w) }

// Unwatch removes a watcher.
func (n *Inode) Unwatch(w Watcher) {
	n.watchers = slices.DeleteFunc(n.watchers, func(other Watcher) bool { return other == w })
}

func (n *Inode) tell(mask, cookie uint32, name string) {
	for _, w := range n.watchers {
		w.Notify(mask, cookie, name)
	}
}

// notify reports an event to the watchers of the directory with the name, and then to those of the inode.
func (d Dentry) notify(mask uint32) {
	if d.name.dir != nil {
		d.name.notify(mask, 0, d.Inode)
	}
	d.Inode.tell(d.Inode.withKind(mask), 0, "")
}

// exclusion returns IN_EXCL_UNLINK if the file's name has been removed. Linux applies that to I/O, but not to a change of attributes,
// such as the size.
func (f *File) exclusion() uint32 {
	if f.isRemoved {
		return syscall.IN_EXCL_UNLINK
	}
	return 0
}

func (l link) notify(mask, cookie uint32, n *Inode) { l.dir.tell(n.withKind(mask), cookie, l.name) }

// withKind adds IN_ISDIR to an event on a directory.
func (n *Inode) withKind(mask uint32) uint32 {
	if n.IsDir() {
		return mask | syscall.IN_ISDIR
	}
	return mask
}

// notifyIfGone ends the watches of an inode that has no name left, and is not open.
func (n *Inode) notifyIfGone() {
	if n.watchers != nil && n.Links() == 0 && len(n.files) == 0 {
		n.tell(syscall.IN_DELETE_SELF, 0, "")
		n.tell(syscall.IN_IGNORED, 0, "")
		n.watchers = nil
	}
}

// notifyMove reports that a name has moved to another, which may have had an inode.
func (b binding) notifyMove(to link, replaced *Inode) {
	b.inode.fs.cookie++
	cookie := b.inode.fs.cookie
	b.notify(syscall.IN_MOVED_FROM, cookie, b.inode)
	to.notify(syscall.IN_MOVED_TO, cookie, b.inode)
	if replaced != nil {
		replaced.tell(replaced.withKind(syscall.IN_ATTRIB), 0, "")
	}
	b.inode.tell(syscall.IN_MOVE_SELF, 0, "")
}

// notifyRebind reports a change of names that has been made. IN_ATTRIB stands for another number of links.
func notifyRebind(before, after []binding) {
	switch first := before[0]; {
	case len(after) > 1 && after[0].inode != nil: // an exchange
		first.notifyMove(after[1].link, nil)
		before[1].notifyMove(first.link, nil)
	case len(after) > 1:
		replaced := before[1].inode
		if first.notifyMove(after[1].link, replaced); replaced != nil {
			replaced.notifyIfGone()
		}
	case first.inode == nil:
		after[0].inode.tell(syscall.IN_ATTRIB, 0, "") // only one that has had a name can have a watcher
		first.notify(syscall.IN_CREATE, 0, after[0].inode)
	default:
		if !first.inode.IsDir() {
			first.inode.tell(syscall.IN_ATTRIB, 0, "")
		}
		first.inode.notifyIfGone()
		first.notify(syscall.IN_DELETE, 0, first.inode)
	}
}
