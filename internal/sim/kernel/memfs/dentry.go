//go:build linux && (amd64 || arm64)

package memfs

import "slices"

// A Dentry is an inode, and the name by which a process has reached it. Of the directories that have a link to the inode, inotify
// reports a change only to the one with that name, and does so even after the name has been removed.
type Dentry struct {
	Inode *Inode

	name      link // zero if the inode has never had one
	isRemoved bool
}

// Dentry returns the inode with any of its names, or with the last one that it has had.
func (n *Inode) Dentry() Dentry {
	if len(n.links) == 0 {
		return Dentry{Inode: n, name: n.lastLink, isRemoved: n.lastLink.dir != nil}
	}
	return Dentry{Inode: n, name: n.links[0]}
}

// dentryAt returns the inode with the name that a path has ended in. That may be another inode's, as for ".." or a magic link.
func (n *Inode) dentryAt(l link) Dentry {
	if !slices.Contains(n.links, l) {
		return n.Dentry()
	}
	return Dentry{Inode: n, name: l}
}

// updateOpenFiles applies a change of names to the files that have been opened by those names.
func updateOpenFiles(before, after []binding) {
	for _, old := range before {
		if old.inode == nil {
			continue
		}
		moved := slices.IndexFunc(after, func(b binding) bool { return b.inode == old.inode })
		for _, f := range old.inode.files {
			switch {
			case f.name != old.link || f.isRemoved:
			case moved < 0:
				f.isRemoved = true
			default:
				f.name = after[moved].link
			}
		}
	}
}
