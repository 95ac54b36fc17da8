package crashstate

import (
	"slices"

	"github.com/distkit/dist/internal/cluster/disk/fileop"
	namer "github.com/distkit/dist/internal/fault/point"
)

// A Cache is the part of the page cache that outlives a process and cannot be seen in its files: which of their data is not on
// the disk yet, and which no sync will write any more. It has the regular files by path.
type Cache map[string]version

// Cache returns what a state leaves in memory, which after a power failure is nothing.
func (t *Timeline) Cache(s State) Cache {
	if s.Model != Kill {
		return nil
	}
	c := make(Cache)
	for _, e := range t.Tree(s) {
		if e.link == "" && e.is(fileop.TypeRegular) {
			c[e.path] = e.inode.versions.at(t.points[s.Point-1].pos)
		}
	}
	return c
}

// inherit applies a cache to the files of the snapshot.
func (t *Timeline) inherit(c Cache) {
	for _, e := range t.Initial() {
		if cached, ok := c[e.path]; ok {
			v := &e.inode.versions[0].value
			v.durable, v.dropped = cached.durable, cached.dropped
		}
	}
}

// Dropped returns the kinds of files that end with data which a failed sync has dropped, and which was not written again.
func (t *Timeline) Dropped() (patterns []string) {
	for path, v := range t.Cache(t.Final()) {
		if len(v.dropped) > 0 {
			patterns = append(patterns, namer.Pattern(path))
		}
	}
	slices.Sort(patterns)
	return slices.Compact(patterns)
}
