//go:build linux && (amd64 || arm64)

package memfs

import (
	"slices"
	"syscall"
)

// A Watcher is told of the events of inotify(7) on an inode: opens, and changes of contents and of entries.
type Watcher interface {
	// Notify gets the name of the entry if the inode is a directory. The two halves of a rename have the same cookie.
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

// notify reports an event to the watchers of the inode, and of its directories.
func (n *Inode) notify(mask uint32) {
	n.tell(mask, 0, "")
	for _, l := range n.links {
		l.notify(mask, 0, n)
	}
}

func (l link) notify(mask, cookie uint32, n *Inode) {
	if n.IsDir() {
		mask |= syscall.IN_ISDIR
	}
	l.dir.tell(mask, cookie, l.name)
}

func (b binding) notifyMove(to link) {
	cookie := uint32(b.inode.Number)
	b.notify(syscall.IN_MOVED_FROM, cookie, b.inode)
	to.notify(syscall.IN_MOVED_TO, cookie, b.inode)
	b.inode.tell(syscall.IN_MOVE_SELF, 0, "")
}

// notifyRebind reports a change of names that has been made.
func notifyRebind(before, after []binding) {
	switch first := before[0]; {
	case len(after) > 1:
		first.notifyMove(after[1].link)
		if after[0].inode != nil { // an exchange
			before[1].notifyMove(first.link)
		}
	case first.inode == nil:
		first.notify(syscall.IN_CREATE, 0, after[0].inode)
	default:
		first.notify(syscall.IN_DELETE, 0, first.inode)
	}
	for _, b := range before {
		if b.inode != nil && b.inode.Links() == 0 {
			b.inode.tell(syscall.IN_DELETE_SELF, 0, "")
		}
	}
}
