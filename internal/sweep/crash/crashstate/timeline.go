package crashstate

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"sort"
	"strings"

	"github.com/distkit/dist/internal/cluster/disk/fileop"
	"github.com/distkit/dist/internal/text/plural"
)

// A history holds the successive values of a variable, by position. Position p is the moment at which the first p ops of the
// record have happened.
type history[T any] []struct {
	from  int
	value T
}

// set sets the value from pos on. It replaces an earlier value for the same position.
func (h *history[T]) set(pos int, value T) {
	if n := len(*h); n == 0 || (*h)[n-1].from != pos {
		*h = append(*h, make(history[T], 1)...)
	}
	last := &(*h)[len(*h)-1]
	last.from, last.value = pos, value
}

// index returns the index of the value at a position. The first value also applies to all earlier positions.
func (h history[T]) index(pos int) int {
	return max(0, sort.Search(len(h), func(i int) bool { return h[i].from > pos })-1)
}

func (h history[T]) at(pos int) T { return h[h.index(pos)].value }
func (h history[T]) last() T      { return h[len(h)-1].value }

// An inode is a file of any type.
type inode struct {
	meta    history[fileop.Meta]
	entries history[[]*dirent]        // of a directory, sorted by name
	direct  [rules]history[[]*dirent] // the entries that are durable without an unrelated sync; see directSyncs
	file                              // of a regular file
	target  string                    // of a symbolic link

	// The inode's latest name, while the record is replayed.
	parent *inode
	name   string
}

type dirent struct {
	name  string
	inode *inode
}

func (n *inode) path() string {
	if n.parent == nil {
		return n.name
	}
	return path.Join(n.parent.path(), n.name)
}

func search(entries []*dirent, name string) (int, bool) {
	return slices.BinarySearchFunc(entries, name, func(e *dirent, name string) int { return strings.Compare(e.name, name) })
}

// lookup returns nil if there is no such entry.
func (n *inode) lookup(name string) *inode {
	if i, ok := search(n.entries.last(), name); ok {
		return n.entries.last()[i].inode
	}
	return nil
}

// bind makes a name in a directory refer to the inode to, or removes the name if to is nil.
func (t *Timeline) bind(pos int, dir *inode, name string, to *inode) {
	if to != nil {
		to.parent, to.name = dir, name
	}
	setEntry(&dir.entries, pos, name, to)
	if pos > 0 {
		for r := range rules {
			t.direct[r].add(pos-1, binding{slot{dir, name}, to})
		}
	}
}

func setEntry(h *history[[]*dirent], pos int, name string, to *inode) {
	entries := h.last()
	if (*h)[len(*h)-1].from != pos { // otherwise no other version shares the entries yet
		entries = slices.Clone(entries)
	}
	i, ok := search(entries, name)
	if ok {
		entries = slices.Delete(entries, i, i+1)
	}
	if to != nil {
		entries = slices.Insert(entries, i, &dirent{name, to})
	}
	h.set(pos, entries)
}

// A Timeline is a directory at every moment of a record. It is safe for concurrent use.
type Timeline struct {
	// Operations and Acks count the file operations and the acknowledgements.
	Operations, Acks int
	// Active is set if an operation has succeeded, or a mapped page was written.
	Active bool

	root    *inode
	inodes  map[uint64]*inode // by number, while the record is replayed
	steps   []step            // one for each op
	names   []int             // the indexes of the ops that change names or metadata
	commits history[int]      // the position up to which those changes are durable
	direct  [rules]directSyncs
	points  []point
}

// A step is an op, with the details that only the replay can determine.
type step struct {
	*fileop.Op
	inode *inode
	text  string
}

// A point is a moment at which crashes are tried.
type point struct {
	pos  int
	acks int
	// late is set if the process may have stored to mapped pages that reached the record only
	// later. A kill would have kept those.
	late bool
}

var errOutside = errors.New("the directory was changed from outside the node during the recording")

// maxCopied bounds the memory of a timeline, together with fileop.MaxOperations: each version of a
// directory or file copies the list of its entries or chunks.
const maxCopied = 50_000_000

// New replays a record. It fails if the ops do not lead from the first snapshot to the second, or if there are too many ops for
// the size of their files. cache is that of [Load].
func New(r fileop.Record, cache Cache) (*Timeline, error) {
	t, err := replay(r.Before, r.Ops, cache)
	if err != nil {
		return nil, err
	}
	after, err := replay(r.After, nil, nil)
	if err != nil {
		return nil, err
	}
	if name, differ := firstDifference(t.Tree(t.Final()), after.Tree(after.Final())); differ {
		return nil, fmt.Errorf("%w: the file operations do not explain %s", errOutside, name)
	}
	return t, nil
}

func replay(snapshot, ops []fileop.Op, cache Cache) (*Timeline, error) {
	t := &Timeline{inodes: make(map[uint64]*inode)}
	t.commits.set(0, 0)
	for i := range snapshot {
		if _, err := t.apply(0, &snapshot[i]); err != nil {
			return nil, err
		}
	}
	if t.root == nil {
		return nil, errors.New("the record has no snapshot")
	}
	t.names = nil
	t.inherit(cache)
	for _, n := range t.inodes {
		for r := range rules {
			n.direct[r].set(0, n.entries.last())
		}
	}
	copied := 0
	for i := range ops {
		op := &ops[i]
		s, err := t.apply(i+1, op)
		if err != nil {
			return nil, err
		}
		if dir := t.inodes[op.Dir]; dir != nil {
			copied += len(dir.entries.last())
		} else if op.Kind == fileop.Write {
			copied += len(s.inode.versions.last().current.chunks)
		}
		if copied > maxCopied {
			return nil, fmt.Errorf("the workload has too many operations for files or directories of this size, after %d: make either smaller", t.Operations)
		}
		t.steps = append(t.steps, s)
		t.commit()
		t.Active = t.Active || op.Kind != fileop.Other && op.Kind < fileop.Ack
		switch {
		case op.Kind == fileop.Ack:
			t.Acks++
			t.points = append(t.points, point{pos: i + 1, acks: t.Acks})
		case op.IsOperation():
			t.Operations++
			t.points = append(t.points, point{pos: i, acks: t.Acks})
		}
	}
	t.points = append(t.points, point{pos: len(ops), acks: t.Acks})
	t.markLate()
	return t, nil
}

// commit is called after each step. If the step is a sync, the changes of names that the disk has committed become durable.
func (t *Timeline) commit() {
	pos := len(t.steps)
	last := t.steps[pos-1]
	if last.Kind != fileop.Sync && last.Kind != fileop.SyncAll {
		return
	}
	through := pos
	for _, i := range t.namesBetween(t.commits.last(), pos) {
		if t.steps[i].Journal > last.Committed {
			through = i
			break
		}
	}
	t.commits.set(pos, through)
	for r := range rules {
		t.direct[r].sync(t, r, last, pos, through)
	}
}

// markLate finds the points at which a mapped page may have been dirty. Such a page is written back
// after the point, and at the latest by the first flush that begins after it.
func (t *Timeline) markLate() {
	late := make([]bool, len(t.steps)+1)
	flushed := false // a page is written back between here and the next Flushed
	for i, s := range slices.Backward(t.steps) {
		flushed = s.Mapped || flushed && s.Kind != fileop.Flushed
		if late[i] = s.Mapped || late[i+1]; s.Kind == fileop.Flushing {
			late[i] = flushed
		}
	}
	for i, p := range t.points {
		t.points[i].late = late[p.pos]
	}
}

func newInode(op *fileop.Op) *inode {
	n := &inode{target: op.Target, name: "a file without a name"}
	n.meta.set(0, op.Meta)
	n.entries.set(0, nil)
	for r := range rules {
		n.direct[r].set(0, nil)
	}
	n.versions.set(0, version{current: content{time: op.Time}, durable: content{time: op.Time}})
	return n
}

// apply executes an op, whose effect is visible from pos on.
func (t *Timeline) apply(pos int, op *fileop.Op) (step, error) {
	switch n := t.inodes[op.File]; {
	case op.Kind == fileop.Root:
		t.root = newInode(op)
		t.root.name, t.inodes[op.File] = ".", t.root
	case op.Kind == fileop.Create:
		t.inodes[op.File] = newInode(op) // the number may have been used before
	case n == nil && op.File != 0:
		t.inodes[op.File] = newInode(op) // the file is open, and lost its name before the snapshot
	}
	s := step{Op: op, inode: t.inodes[op.File]}
	n := s.inode
	switch op.Kind {
	case fileop.Create, fileop.Link, fileop.Remove, fileop.Rename, fileop.Exchange:
		if op.Name == "" {
			s.text = "create " + n.path()
			break
		}
		var err error
		if s.text, err = t.changeNames(pos, op, n); err != nil {
			return s, err
		}
		t.names = append(t.names, pos-1)
	case fileop.SetMeta:
		n.meta.set(pos, op.Meta)
		t.names = append(t.names, pos-1)
		s.text = "change the attributes of " + n.path()
	case fileop.Write:
		n.file.apply(pos, op)
		s.text = fmt.Sprintf("write %s to %s at %d", plural.Of(len(op.Data), "byte"), n.path(), op.Off)
		if op.Mapped {
			s.text += " (mmap)"
		} else if op.Injected != "" {
			s.text += "; " + op.Injected
		}
	case fileop.Truncate:
		n.file.apply(pos, op)
		s.text = fmt.Sprintf("truncate %s to %s", n.path(), plural.Of(int(op.Size), "byte"))
	case fileop.Allocate:
		n.file.apply(pos, op)
		s.text = "fallocate " + n.path()
	case fileop.Sync:
		n.file.apply(pos, op)
		if s.text = "sync " + n.path(); op.Len > 0 {
			s.text = fmt.Sprintf("sync %s of %s at %d", plural.Of(int(op.Len), "byte"), n.path(), op.Off)
		}
	case fileop.SyncAll:
		for _, n := range t.inodes {
			if v := n.versions.last(); v.synced != len(n.versions)-1 || !v.current.equal(v.durable) {
				n.file.apply(pos, &fileop.Op{Kind: fileop.Sync})
			}
		}
		s.text = "sync the disk"
	case fileop.Other:
		if s.text = cmp.Or(op.Injected, "an operation that failed"); n != nil && op.Injected != "" {
			n.file.failSync(pos, op)
		} else if n != nil {
			s.text = "set the times of " + n.path()
			v := n.versions.last()
			v.current.time = op.Time
			n.versions.set(pos, v)
		}
	}
	if op.Presized {
		n.presized, t.names = pos, append(t.names, pos-1)
	}
	return s, nil
}

// changeNames executes an op on directory entries, and describes it.
func (t *Timeline) changeNames(pos int, op *fileop.Op, n *inode) (string, error) {
	dir := t.inodes[op.Dir]
	if dir == nil {
		return "", fmt.Errorf("%w: the directory of %s is unknown", errOutside, op.Name)
	}
	name, old := path.Join(dir.path(), op.Name), dir.lookup(op.Name)
	switch {
	case op.Kind == fileop.Create:
		t.bind(pos, dir, op.Name, n)
		return "create " + name, nil
	case op.Kind == fileop.Link:
		text := "link " + name + " to " + n.path()
		t.bind(pos, dir, op.Name, n)
		return text, nil
	case old == nil:
		return "", fmt.Errorf("%w: %s is unknown", errOutside, name)
	case op.Kind == fileop.Remove:
		t.bind(pos, dir, op.Name, nil)
		return "remove " + name, nil
	}
	to := t.inodes[op.NewDir]
	if to == nil {
		return "", fmt.Errorf("%w: the directory of %s is unknown", errOutside, op.NewName)
	}
	newName, other := path.Join(to.path(), op.NewName), to.lookup(op.NewName)
	text := "exchange " + name + " and " + newName
	if op.Kind == fileop.Rename && other != old { // renaming one hard link over another link to the same file keeps both
		text, other = "rename "+name+" to "+newName, nil
	}
	t.bind(pos, dir, op.Name, other)
	t.bind(pos, to, op.NewName, old)
	return text, nil
}
