//go:build linux && (amd64 || arm64)

// Package memfs is the file system of a simulation: one tree in memory, which all processes share.
//
// The tree begins as a lazy copy of the machine's, so processes can read real files, and change only the copy. A [Disk] covers
// the directory of a node, and has its faults and its power failures. A [Guard] enforces permissions.
//
// Methods return errors as Linux does, and 0 for success. None keeps a slice that it is given.
package memfs

import (
	"maps"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/disk/durable"
	"github.com/distkit/dist/internal/sim/kernel/sched"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// An FS is a tree of files.
type FS struct {
	Root *Inode
	View // without any mounts
	// Real has the machine's files that have been looked up or read so far. A name may occur twice.
	Real []RealFile
	// Before hides the machine's newest files, and Hidden has those so far. HasSeenChange says that there are some, or that a file of
	// Real may have changed since then.
	Before        Before
	Hidden        []string
	HasSeenChange bool
	// Code returns the suffix that the name of a crash point gets for the calling goroutine: see point.Coder. It may be nil.
	Code func() string

	queue       *sched.Queue
	bypass      func(func())
	inodes      uint64          // how many the simulation has created
	anonymous   uint64          // how many of NewAnonymous
	cookie      uint32          // that of the last rename: see Watcher
	realNumbers map[uint64]bool // see realNumber
	mirrors     []*mirror       // those that are open
	mapped      uintptr         // how many bytes have ever been mapped; see firstAddress
}

// New returns a copy of the machine's tree. bypass calls a function whose system calls have to reach Linux.
func New(q *sched.Queue, bypass func(func())) *FS {
	fs := &FS{queue: q, bypass: bypass, realNumbers: make(map[uint64]bool)}
	fs.View = View{fs: fs}
	fs.Root = fs.newInode(syscall.S_IFDIR | 0o755)
	fs.Root.origin = "/"
	bypass(func() { fs.Root.Withheld = withheld("/") })
	return fs
}

// An Inode is a file, a directory, a symbolic link, a device, a FIFO or the name of a socket.
type Inode struct {
	Number   uint64
	Mode     uint32
	Modified time.Duration // since the start of the simulation
	Target   string        // of a symbolic link; the name of a device
	Withheld uint32        // what Linux would not let the user do with a real file of another user: bits such as R_OK

	fs       *FS
	files    []*File           // those that are not closed
	origin   string            // the real file whose contents or entries have not been read yet; "" if there is none
	entries  map[string]*Inode // a nil entry hides that of origin
	links    []link
	lastLink link // the name that was removed last
	contents
	locks    locks
	watchers []Watcher

	generated Generated // nil for an ordinary inode; never a Tree
	hasMounts bool      // some View has replaced one of its entries

	disk     *Disk // nil outside the directories of nodes
	data     durable.File
	reserved durable.Spans
	changed  durable.Tick // the last change to its names, entries or attributes
}

// A link is a name in a directory.
type link struct {
	dir  *Inode
	name string
}

func (fs *FS) newInode(mode uint32) *Inode {
	fs.inodes++
	return fs.numberedInode(fs.inodes, mode)
}

// firstAnonymous keeps pipes and sockets from changing the numbers of files.
const firstAnonymous = 3 << 32

// NewAnonymous returns an inode that never has a name, such as that of a pipe.
func (fs *FS) NewAnonymous(mode uint32) *Inode {
	fs.anonymous++
	return fs.numberedInode(firstAnonymous+fs.anonymous, mode)
}

// IsAnonymous reports whether the inode is from NewAnonymous.
func (n *Inode) IsAnonymous() bool { return n.Number > firstAnonymous }

func (fs *FS) numberedInode(number uint64, mode uint32) *Inode {
	n := &Inode{Number: number, Mode: mode, Modified: fs.Now(), fs: fs}
	if n.IsDir() {
		n.entries = make(map[string]*Inode)
	}
	return n
}

// Is reports whether the inode has a type, such as syscall.S_IFREG.
func (n *Inode) Is(kind uint32) bool { return n.Mode&syscall.S_IFMT == kind }

// IsDir reports whether the inode is a directory.
func (n *Inode) IsDir() bool { return n.Is(syscall.S_IFDIR) }

// Links returns the number of its names. As on Btrfs, subdirectories do not count.
func (n *Inode) Links() int {
	if n == n.fs.Root || n.IsAnonymous() {
		return 1
	}
	return len(n.links)
}

// Path returns an absolute path of the inode, or "" if it has been removed.
func (n *Inode) Path() string {
	if below := n.pathFrom(n.fs.Root); below != "" {
		return path.Join("/", below)
	}
	return ""
}

// LastPath is like Path, but returns the last path of an inode that has been removed.
func (n *Inode) LastPath() string {
	if name := n.Path(); name != "" || n.lastLink.dir == nil {
		return name
	}
	return path.Join(n.lastLink.dir.Path(), n.lastLink.name)
}

// pathFrom returns a path of the inode relative to a directory, or "" if it is not below that.
func (n *Inode) pathFrom(top *Inode) string {
	if n == top {
		return "."
	}
	for _, l := range n.links {
		if name := l.pathFrom(top); name != "" {
			return name
		}
	}
	return ""
}

func (l link) pathFrom(top *Inode) string {
	if l.dir == top {
		return l.name
	}
	if dir := l.dir.pathFrom(top); dir != "" {
		return dir + "/" + l.name
	}
	return ""
}

// Child returns an entry of a directory, or nil.
func (n *Inode) Child(name string) *Inode {
	switch {
	case name == ".." && len(n.links) > 0:
		return n.links[0].dir
	case name == "." || name == "..":
		return n
	case n.IsGenerated():
		return link{n, name}.generate(n.generated.(Dir).Child(name))
	}
	if _, known := n.entries[name]; !known && n.origin != "" {
		link{n, name}.set(n.fs.copyReal(path.Join(n.origin, name)))
	}
	return n.entries[name]
}

// Names returns the entries of a directory, sorted.
func (n *Inode) Names() []string {
	if n.IsGenerated() {
		return slices.Sorted(slices.Values(n.generated.(Dir).Names()))
	}
	n.load()
	return slices.Sorted(maps.Keys(n.entries))
}

// set makes the name refer to an inode, or removes it if that is nil.
func (l link) set(n *Inode) {
	if old := l.dir.entries[l.name]; old != nil {
		old.links = slices.DeleteFunc(old.links, func(other link) bool { return other == l })
		old.lastLink = l
	}
	l.dir.entries[l.name] = n
	if n != nil {
		n.links = append(n.links, l)
		if l.dir.disk != nil {
			l.dir.disk.adopt(n)
		}
	} else if l.dir.origin == "" {
		delete(l.dir.entries, l.name)
	}
}

// Install puts a new inode at an absolute path, in place of whatever is there, and creates its parents.
func (fs *FS) Install(name string, mode uint32, data []byte) *Inode {
	dir, errno := fs.Lookup(fs.Root, path.Dir(name), true)
	if errno != 0 {
		dir = fs.Install(path.Dir(name), syscall.S_IFDIR|0o755, nil)
	}
	n := fs.newInode(mode)
	n.write(data, 0)
	link{dir, path.Base(name)}.set(n)
	return n
}

// Limits of Linux.
const (
	maxSymlinks = 40
	maxName     = 255
)

// An Entry is what a path resolves to: a name in a directory, which need not exist.
type Entry struct {
	link
	mustBeDir bool   // the path has a trailing slash
	mounted   *Inode // what a View has put in its place; usually nil
}

// Inode returns what the entry refers to now, or nil.
func (e Entry) Inode() *Inode {
	if e.mounted != nil {
		return e.mounted
	}
	return e.dir.Child(e.name)
}

func (e Entry) existing() (*Inode, syscall.Errno) {
	switch n := e.Inode(); {
	case n == nil:
		return nil, syscall.ENOENT
	case e.mustBeDir && !n.IsDir():
		return nil, syscall.ENOTDIR
	default:
		return n, 0
	}
}

// Resolve finds the entry of a path that is absolute, or relative to dir. follow applies to a symbolic link at its end.
func (v View) Resolve(dir *Inode, name string, follow bool) (Entry, syscall.Errno) {
	if name == "" {
		return Entry{}, syscall.ENOENT
	}
	if len(name) >= syscall.PathMax {
		return Entry{}, syscall.ENAMETOOLONG
	}
	for followed := 0; ; {
		if name[0] == '/' {
			dir, name = v.fs.Root, "."+name
		}
		first, rest, slash := strings.Cut(name, "/")
		rest = strings.TrimLeft(rest, "/")
		if !dir.IsDir() {
			return Entry{}, syscall.ENOTDIR
		}
		if errno := v.Guard.check(dir, unix.X_OK); errno != 0 {
			return Entry{}, errno
		}
		if len(first) > maxName {
			return Entry{}, syscall.ENAMETOOLONG
		}
		e := v.entry(dir, first)
		n := e.Inode()
		isSymlink := n != nil && n.Is(syscall.S_IFLNK)
		follows := isSymlink && (follow || rest != "")
		if follows {
			if magic, ok := n.generated.(MagicLink); ok {
				e.mounted, n, follows = magic.To, magic.To, false
			}
		}
		switch {
		case follows:
			if followed++; followed > maxSymlinks {
				return Entry{}, syscall.ELOOP
			}
			name = n.Target + name[len(first):]
		case rest == "":
			e.mustBeDir = slash
			return e, 0
		case n == nil:
			return Entry{}, syscall.ENOENT
		default:
			dir, name = n, rest
		}
	}
}

// Lookup is like Resolve, for a path that has to exist.
func (v View) Lookup(dir *Inode, name string, follow bool) (*Inode, syscall.Errno) {
	d, errno := v.LookupDentry(dir, name, follow)
	return d.Inode, errno
}

// LookupDentry is like Lookup, and also returns the name that has led to the inode.
func (v View) LookupDentry(dir *Inode, name string, follow bool) (Dentry, syscall.Errno) {
	e, errno := v.Resolve(dir, name, follow || strings.HasSuffix(name, "/"))
	if errno != 0 {
		return Dentry{}, errno
	}
	n, errno := e.existing()
	if errno != 0 {
		return Dentry{}, errno
	}
	return n.dentryAt(e.link), 0
}
