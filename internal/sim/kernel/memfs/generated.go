//go:build linux && (amd64 || arm64)

package memfs

import (
	"hash/crc32"
	"maps"
	"path"
	"slices"
	"syscall"
)

// A Generated is a file that is computed on demand, like those of /proc: a [Text], a [Symlink], a [MagicLink], a [Tree] or a
// [Dir]. It cannot be changed.
type Generated interface{ mode() uint32 }

// A Text is a regular file. It is called for each read from the start.
type Text func() string

// A Symlink is a symbolic link, and has its target.
type Symlink string

// A MagicLink is a symbolic link that leads to an inode, whatever its target says; see symlink(7).
type MagicLink struct {
	Target string
	To     *Inode
}

// A Tree is a directory with fixed entries.
type Tree map[string]Generated

// A Dir is a directory whose entries change.
type Dir struct {
	Names func() []string
	Child func(name string) Generated // nil if there is none
}

func (Text) mode() uint32      { return syscall.S_IFREG | 0o444 }
func (Symlink) mode() uint32   { return syscall.S_IFLNK | 0o777 }
func (MagicLink) mode() uint32 { return syscall.S_IFLNK | 0o777 }
func (Tree) mode() uint32      { return syscall.S_IFDIR | 0o555 }
func (Dir) mode() uint32       { return syscall.S_IFDIR | 0o555 }

// Names returns the entries, in any order.
func (t Tree) Names() []string { return slices.Collect(maps.Keys(t)) }

// A View is the tree as one process sees it, with generated files in place of some names.
type View struct {
	Guard Guard

	fs     *FS
	mounts map[link]Generated
}

// NewView returns a view that has no files of its own.
func (fs *FS) NewView(g Guard) View { return View{g, fs, make(map[link]Generated)} }

// Mount puts a file at an absolute path, if its directory exists. The listing of that directory does not change.
func (v View) Mount(name string, g Generated) {
	if dir, errno := v.fs.Lookup(v.fs.Root, path.Dir(name), true); errno == 0 {
		dir.hasMounts = true
		v.mounts[link{dir, path.Base(name)}] = g
	}
}

// entry returns a name in a directory.
func (v View) entry(dir *Inode, name string) Entry {
	e := Entry{link: link{dir, name}}
	if dir.hasMounts {
		e.mounted = e.generate(v.mounts[e.link])
	}
	return e
}

// generate returns a new inode for a name, or nil if g is nil. Its number follows from the name, so it is always the same.
func (l link) generate(g Generated) *Inode {
	if g == nil {
		return nil
	}
	number := 2<<32 + uint64(crc32.ChecksumIEEE([]byte(l.pathFrom(l.dir.fs.Root))))
	n := &Inode{Number: number, Mode: g.mode(), fs: l.dir.fs, links: []link{l}, generated: g}
	switch g := g.(type) {
	case Symlink:
		n.Target = string(g)
	case MagicLink:
		n.Target = g.Target
	case Tree:
		n.generated = Dir{g.Names, func(name string) Generated { return g[name] }}
	}
	return n
}

// IsGenerated reports whether the inode stands for a Generated.
func (n *Inode) IsGenerated() bool { return n.generated != nil }

func (e Entry) isReadOnly() bool { return e.mounted != nil || e.dir.IsGenerated() }

// refresh precedes a read at an offset.
func (n *Inode) refresh(off int64) {
	if text, ok := n.generated.(Text); ok && (off == 0 || n.size == 0) {
		n.truncate(0)
		n.write([]byte(text()), 0)
	}
}
