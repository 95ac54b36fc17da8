package crashstate

import (
	"hash/maphash"
	"path"

	"github.com/distkit/dist/internal/cluster/disk/fileop"
)

// A Tree lists a directory and everything in it. The root comes first, and each directory comes before its entries.
type Tree []entry

type entry struct {
	path    string
	meta    fileop.Meta
	link    string // if this entry is a further hard link: the first path of the same inode
	content content
	inode   *inode
}

func (e *entry) is(fileType uint32) bool { return e.meta.Mode&fileop.TypeMask == fileType }

// build returns the tree with the names of a position. It calls data once for each regular file.
func (t *Timeline) build(pos int, data func(*inode) content) Tree {
	return t.buildFrom(pos, func(dir *inode) []*dirent { return dir.entries.at(pos) }, data)
}

// buildFrom is like build, but takes the entries of each directory from a function.
func (t *Timeline) buildFrom(pos int, entries func(*inode) []*dirent, data func(*inode) content) (tree Tree) {
	first := make(map[*inode]string)
	var walk func(string, *inode)
	walk = func(name string, n *inode) {
		e := entry{path: name, meta: n.meta.at(pos), link: first[n], inode: n}
		if e.link == "" {
			if first[n] = name; e.is(fileop.TypeRegular) && n.presized <= pos {
				e.content = data(n)
			} else {
				e.content.time = n.versions.at(pos).current.time
			}
		}
		tree = append(tree, e)
		for _, child := range entries(n) {
			walk(path.Join(name, child.name), child.inode)
		}
	}
	walk(".", t.root)
	return tree
}

// hash hashes the entry without its modification time. With 64 bits, a million states collide once in 30 million sweeps.
func (e *entry) hash() uint64 {
	type identity struct {
		path, link, target string
		mode, uid, gid     uint32
		size               int64
		data, attrs        uint64
	}
	id := identity{e.path, e.link, e.inode.target, e.meta.Mode, e.meta.UID, e.meta.GID, e.content.size, e.content.sum, 0}
	for _, a := range e.meta.Attrs {
		id.attrs += maphash.Comparable(hashSeed, a)
	}
	return maphash.Comparable(hashSeed, id)
}

// Hash is equal for trees that differ only in their times. It is valid within this process.
func (tree Tree) Hash() (sum uint64) {
	for i := range tree {
		sum += tree[i].hash()
	}
	return sum
}

// Size returns about how many bytes of data the tree has, without holes.
func (tree Tree) Size() (n int64) {
	for _, e := range tree {
		n += min(e.content.size, int64(len(e.content.chunks))*chunkBlocks*blockSize)
	}
	return n
}

// firstDifference returns a path that only one of two trees has, or that differs between them.
func firstDifference(a, b Tree) (name string, differ bool) {
	for _, pair := range [][2]Tree{{a, b}, {b, a}} {
		has := make(map[uint64]bool)
		for _, e := range pair[0] {
			has[e.hash()] = true
		}
		for _, e := range pair[1] {
			if !has[e.hash()] {
				return e.path, true
			}
		}
	}
	return "", false
}
