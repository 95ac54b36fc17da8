package disk

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/distkit/dist/runtime/volume"
)

// maxWrite is the most that the kernel writes at a time, in bytes.
const maxWrite = 1 << 20

// A connection is one mount of the disk, with what the kernel knows of it. All work is done
// on open files and never by a path: somebody else may be renaming what is above.
type connection struct {
	fuse.RawFileSystem // says of what is not here that there is no such thing
	d                  *Disk
	epoch              int

	mu       sync.RWMutex
	nodes    map[uint64]*node
	ids      map[*inode]uint64
	files    map[uint64]*file
	nextID   uint64
	nextFile uint64
}

// A node is an inode that the kernel knows.
type node struct {
	*inode
	lookups uint64
}

// A file is one that is open.
type file struct {
	n       *inode
	fd      int
	synced  bool // by each write (O_SYNC, O_DSYNC)
	mu      sync.Mutex
	entries []fuse.DirEntry // of a directory, as when it was read from its beginning
}

// Serve answers the kernel on a descriptor of /dev/fuse that has been mounted, which it closes.
// ready is called when the mount can be used. Serve returns when it is not mounted any more.
func (d *Disk) Serve(fd int, ready func()) error {
	d.power.RLock()
	c := &connection{
		RawFileSystem: fuse.NewDefaultRawFileSystem(), d: d, epoch: d.epoch,
		nodes: make(map[uint64]*node), ids: make(map[*inode]uint64), files: make(map[uint64]*file), nextID: fuse.FUSE_ROOT_ID,
	}
	d.power.RUnlock()
	d.mu.Lock()
	d.root.refs++
	d.mu.Unlock()
	c.know(d.root)
	s, err := fuse.NewServer(c, "/dev/fd/"+strconv.Itoa(fd), &fuse.MountOptions{
		MaxWrite: maxWrite, MaxBackground: 64, DisableReadDirPlus: true, Name: "dist",
	})
	if err != nil {
		unix.Close(fd)
		c.end()
		return err
	}
	ready()
	s.Serve()
	c.end()
	return nil
}

// end gives back what the kernel does not give back when it is disconnected.
func (c *connection) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, f := range c.files {
		unix.Close(f.fd)
		delete(c.files, id)
	}
	for id, n := range c.nodes {
		delete(c.nodes, id)
		c.d.release(n.inode, 1)
	}
}

// know has the kernel know an inode, to which there is a reference that the connection takes over.
func (c *connection) know(n *inode) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if id, ok := c.ids[n]; ok {
		c.nodes[id].lookups++
		c.d.release(n, 1)
		return id
	}
	id := c.nextID
	c.nextID++
	c.ids[n], c.nodes[id] = id, &node{n, 1}
	return id
}

func (c *connection) Forget(id, lookups uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.nodes[id]
	if n == nil || id == fuse.FUSE_ROOT_ID {
		return
	}
	if n.lookups -= min(lookups, n.lookups); n.lookups == 0 {
		delete(c.nodes, id)
		delete(c.ids, n.inode)
		c.d.release(n.inode, 1)
	}
}

// at is an inode that the kernel names.
func (c *connection) at(id uint64) *inode {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.nodes[id].inode
}

func (c *connection) open(n *inode, fd int, synced bool) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nextFile++
	c.files[c.nextFile] = &file{n: n, fd: fd, synced: synced}
	return c.nextFile
}

func (c *connection) file(fh uint64) *file {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.files[fh]
}

// write has f change something below a directory, or a file if name is "".
func (c *connection) write(cancel <-chan struct{}, h *fuse.InHeader, name string, room bool, f func(n *inode) error) fuse.Status {
	n := c.at(h.NodeId)
	err := c.d.fault(request{op: volume.Write, header: h, cancel: cancel, room: room, name: func() string { return filepath.Join(c.d.name(n), name) }})
	if err == nil {
		err = c.d.change(c.epoch, func() error { return f(n) })
		c.d.relieve()
	}
	return fuse.ToStatus(err)
}

// entry tells the kernel of a name.
func (c *connection) entry(dir *inode, name string, out *fuse.EntryOut) error {
	n, err := c.d.find(dir.fd, name)
	if err != nil {
		return err
	}
	if err := c.attr(n, &out.Attr); err != nil {
		c.d.release(n, 1)
		return err
	}
	out.NodeId = c.know(n)
	return nil
}

func (c *connection) attr(n *inode, out *fuse.Attr) error {
	var st syscall.Stat_t
	if err := syscall.Fstat(n.fd, &st); err != nil {
		return err
	}
	out.FromStat(&st)
	c.d.mu.Lock()
	defer c.d.mu.Unlock()
	out.Nlink -= uint32(min(n.buried, int(out.Nlink)))
	return nil
}

func (c *connection) Lookup(cancel <-chan struct{}, h *fuse.InHeader, name string, out *fuse.EntryOut) fuse.Status {
	return fuse.ToStatus(c.entry(c.at(h.NodeId), name, out))
}

func (c *connection) GetAttr(cancel <-chan struct{}, in *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	n := c.at(in.NodeId)
	err := c.attr(n, &out.Attr)
	// Before it reads from its cache, the kernel asks by the file's handle whether the file has
	// changed; stat(2) asks without one. Another time makes it drop the cache, so the read gets here.
	// Notifying the kernel would do the same, but can deadlock with a request that is stalled.
	if in.Flags()&fuse.FUSE_GETATTR_FH != 0 && c.failsReads(n) {
		out.Mtimensec = uint32(in.Unique % 1e9)
	}
	return fuse.ToStatus(err)
}

func (c *connection) failsReads(n *inode) bool {
	all := c.d.faults.Load()
	return all != nil && slices.ContainsFunc(*all, func(f volume.Fault) bool {
		return f.Errno != 0 && f.Ops&volume.Read != 0 && f.Matches(c.d.name(n))
	})
}

func (c *connection) SetAttr(cancel <-chan struct{}, in *fuse.SetAttrIn, out *fuse.AttrOut) fuse.Status {
	size, resize := in.GetSize()
	return c.write(cancel, &in.InHeader, "", false, func(n *inode) error {
		var before unix.Stat_t
		if err := unix.Fstat(n.fd, &before); err != nil {
			return err
		}
		uid, newUID := in.GetUID()
		gid, newGID := in.GetGID()
		if newUID || newGID {
			own := func(uid, gid int) func() error {
				return func() error { return unix.Fchownat(n.fd, "", uid, gid, unix.AT_EMPTY_PATH) }
			}
			to := [2]int{-1, -1}
			if newUID {
				to[0] = int(uid)
			}
			if newGID {
				to[1] = int(gid)
			}
			if err := c.d.amend("owner", n, own(to[0], to[1]), own(int(before.Uid), int(before.Gid))); err != nil {
				return err
			}
		}
		if mode, ok := in.GetMode(); ok && mode != before.Mode&^unix.S_IFMT {
			chmod := func(mode uint32) func() error {
				return func() error { return unix.Chmod(n.link(), mode&^unix.S_IFMT) }
			}
			if err := c.d.amend("mode", n, chmod(mode), chmod(before.Mode)); err != nil {
				return err
			}
		}
		if resize {
			if err := c.truncate(n, in, int64(size)); err != nil {
				return err
			}
		}
		atime, newAtime := in.GetATime()
		mtime, newMtime := in.GetMTime()
		if newAtime || newMtime {
			times := []unix.Timespec{{Nsec: unix.UTIME_OMIT}, {Nsec: unix.UTIME_OMIT}}
			if newAtime {
				times[0] = unix.NsecToTimespec(atime.UnixNano())
			}
			if newMtime {
				times[1] = unix.NsecToTimespec(mtime.UnixNano())
			}
			if err := unix.UtimesNanoAt(unix.AT_FDCWD, n.link(), times, 0); err != nil {
				return err
			}
		}
		return c.attr(n, &out.Attr)
	})
}

func (c *connection) truncate(n *inode, in *fuse.SetAttrIn, size int64) error {
	fd := -1
	if fh, ok := in.GetFh(); ok {
		if f := c.file(fh); f != nil {
			fd = f.fd
		}
	}
	if fd < 0 {
		var err error
		if fd, err = n.open(unix.O_RDWR); err != nil {
			return err
		}
		defer unix.Close(fd)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return err
	}
	if size == st.Size {
		return nil
	}
	if err := c.d.touch(n, fd, min(size, st.Size), st.Size); err != nil {
		return err
	}
	c.d.wrote(lastWrite{})
	return unix.Ftruncate(fd, size)
}

// own gives what a process has made to the process's user, where that is another.
func (c *connection) own(dir *inode, name string, h *fuse.InHeader) error {
	if os.Geteuid() != 0 || h.Uid == 0 && h.Gid == 0 {
		return nil
	}
	gid := int(h.Gid)
	var st unix.Stat_t
	if unix.Fstat(dir.fd, &st) == nil && st.Mode&unix.S_ISGID != 0 {
		gid = -1
	}
	return unix.Fchownat(dir.fd, name, int(h.Uid), gid, unix.AT_SYMLINK_NOFOLLOW)
}

// make makes a name, and tells the kernel of it.
func (c *connection) make(cancel <-chan struct{}, h *fuse.InHeader, name string, out *fuse.EntryOut, f func(dir *inode) error) fuse.Status {
	return c.write(cancel, h, name, true, func(dir *inode) error {
		if err := c.d.make("create", dir, name, func() error { return f(dir) }); err != nil {
			return err
		}
		if err := c.own(dir, name, h); err != nil {
			return err
		}
		return c.entry(dir, name, out)
	})
}

func (c *connection) Mknod(cancel <-chan struct{}, in *fuse.MknodIn, name string, out *fuse.EntryOut) fuse.Status {
	return c.make(cancel, &in.InHeader, name, out, func(dir *inode) error {
		return unix.Mknodat(dir.fd, name, in.Mode, int(in.Rdev))
	})
}

func (c *connection) Mkdir(cancel <-chan struct{}, in *fuse.MkdirIn, name string, out *fuse.EntryOut) fuse.Status {
	return c.make(cancel, &in.InHeader, name, out, func(dir *inode) error { return unix.Mkdirat(dir.fd, name, in.Mode) })
}

func (c *connection) Symlink(cancel <-chan struct{}, h *fuse.InHeader, to, name string, out *fuse.EntryOut) fuse.Status {
	return c.make(cancel, h, name, out, func(dir *inode) error { return unix.Symlinkat(to, dir.fd, name) })
}

func (c *connection) Link(cancel <-chan struct{}, in *fuse.LinkIn, name string, out *fuse.EntryOut) fuse.Status {
	return c.write(cancel, &in.InHeader, name, true, func(dir *inode) error {
		err := c.d.make("link", dir, name, func() error {
			return unix.Linkat(unix.AT_FDCWD, c.at(in.Oldnodeid).link(), dir.fd, name, unix.AT_SYMLINK_FOLLOW)
		})
		if err != nil {
			return err
		}
		return c.entry(dir, name, out)
	})
}

func (c *connection) Unlink(cancel <-chan struct{}, h *fuse.InHeader, name string) fuse.Status {
	return c.write(cancel, h, name, false, func(dir *inode) error { return c.d.remove(dir, name, false) })
}

func (c *connection) Rmdir(cancel <-chan struct{}, h *fuse.InHeader, name string) fuse.Status {
	return c.write(cancel, h, name, false, func(dir *inode) error { return c.d.remove(dir, name, true) })
}

func (c *connection) Rename(cancel <-chan struct{}, in *fuse.RenameIn, old, name string) fuse.Status {
	return c.write(cancel, &in.InHeader, old, false, func(dir *inode) error {
		return c.d.rename(dir, old, c.at(in.Newdir), name, uint(in.Flags))
	})
}

func (c *connection) Readlink(cancel <-chan struct{}, h *fuse.InHeader) ([]byte, fuse.Status) {
	b := make([]byte, unix.PathMax)
	n, err := unix.Readlinkat(c.at(h.NodeId).fd, "", b)
	if err != nil {
		return nil, fuse.ToStatus(err)
	}
	return b[:n], fuse.OK
}

// access is how a file is opened for a process: whoever writes also reads, for us.
func access(flags uint32) int {
	if flags&unix.O_ACCMODE == unix.O_RDONLY {
		return unix.O_RDONLY
	}
	return unix.O_RDWR
}

func isSynced(flags uint32) bool { return flags&(unix.O_SYNC|unix.O_DSYNC) != 0 }

func (c *connection) Create(cancel <-chan struct{}, in *fuse.CreateIn, name string, out *fuse.CreateOut) fuse.Status {
	return c.write(cancel, &in.InHeader, name, true, func(dir *inode) error {
		fd := -1
		err := c.d.make("create", dir, name, func() (err error) {
			fd, err = unix.Openat(dir.fd, name, unix.O_RDWR|unix.O_CREAT|unix.O_EXCL|unix.O_NOFOLLOW|unix.O_CLOEXEC, in.Mode&^unix.S_IFMT)
			return err
		})
		made := err == nil
		if err == unix.EEXIST && in.Flags&unix.O_EXCL == 0 { // somebody else has made it just now
			fd, err = unix.Openat(dir.fd, name, access(in.Flags)|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
		}
		if err != nil {
			return err
		}
		if made {
			err = c.own(dir, name, &in.InHeader)
		}
		if err == nil {
			err = c.entry(dir, name, &out.EntryOut)
		}
		if err != nil {
			unix.Close(fd)
			return err
		}
		out.Fh = c.open(c.at(out.NodeId), fd, isSynced(in.Flags))
		return nil
	})
}

func (c *connection) Open(cancel <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	n := c.at(in.NodeId)
	fd, err := n.open(access(in.Flags))
	if err != nil {
		return fuse.ToStatus(err)
	}
	out.Fh = c.open(n, fd, isSynced(in.Flags))
	return fuse.OK
}

func (c *connection) Release(cancel <-chan struct{}, in *fuse.ReleaseIn) { c.close(in.Fh) }
func (c *connection) ReleaseDir(in *fuse.ReleaseIn)                      { c.close(in.Fh) }

func (c *connection) close(fh uint64) {
	c.mu.Lock()
	f := c.files[fh]
	delete(c.files, fh)
	c.mu.Unlock()
	if f != nil {
		unix.Close(f.fd)
	}
}

func (c *connection) fault(op volume.Op, cancel <-chan struct{}, h *fuse.InHeader, room bool, n *inode) error {
	return c.d.fault(request{op: op, header: h, cancel: cancel, room: room, name: func() string { return c.d.name(n) }})
}

func (c *connection) Read(cancel <-chan struct{}, in *fuse.ReadIn, buf []byte) (fuse.ReadResult, fuse.Status) {
	f := c.file(in.Fh)
	if err := c.fault(volume.Read, cancel, &in.InHeader, false, f.n); err != nil {
		return nil, fuse.ToStatus(err)
	}
	return fuse.ReadResultFd(uintptr(f.fd), int64(in.Offset), len(buf)), fuse.OK
}

func (c *connection) Write(cancel <-chan struct{}, in *fuse.WriteIn, data []byte) (uint32, fuse.Status) {
	f := c.file(in.Fh)
	off, end := int64(in.Offset), int64(in.Offset)+int64(len(data))
	if c.d.faults.Load() != nil {
		var st unix.Stat_t
		unix.Fstat(f.fd, &st)
		if err := c.fault(volume.Write, cancel, &in.InHeader, end > st.Size, f.n); err != nil {
			return 0, fuse.ToStatus(err)
		}
	}
	err := c.d.change(c.epoch, func() error {
		f.n.mu.Lock()
		defer f.n.mu.Unlock()
		if err := c.d.touch(f.n, f.fd, off, end); err != nil {
			return err
		}
		c.d.wrote(lastWrite{f.n, off, end})
		return pwrite(f.fd, data, off)
	})
	if err == nil && (f.synced || isSynced(in.Flags)) {
		err = c.sync(cancel, &in.InHeader, f.n)
	}
	if err != nil {
		return 0, fuse.ToStatus(err)
	}
	c.d.relieve()
	return uint32(len(data)), fuse.OK
}

func (c *connection) Fallocate(cancel <-chan struct{}, in *fuse.FallocateIn) fuse.Status {
	f := c.file(in.Fh)
	if err := c.fault(volume.Write, cancel, &in.InHeader, true, f.n); err != nil {
		return fuse.ToStatus(err)
	}
	const clears = unix.FALLOC_FL_PUNCH_HOLE | unix.FALLOC_FL_ZERO_RANGE
	if in.Mode&^(clears|unix.FALLOC_FL_KEEP_SIZE) != 0 {
		return fuse.Status(unix.EOPNOTSUPP)
	}
	return fuse.ToStatus(c.d.change(c.epoch, func() error {
		f.n.mu.Lock()
		defer f.n.mu.Unlock()
		off, end := int64(in.Offset), int64(in.Offset)
		if in.Mode&clears != 0 {
			end += int64(in.Length)
		}
		if err := c.d.touch(f.n, f.fd, off, end); err != nil {
			return err
		}
		c.d.wrote(lastWrite{})
		return unix.Fallocate(f.fd, in.Mode, off, int64(in.Length))
	}))
}

// sync makes a file durable, and all names. What lies below need not be written for that:
// this machine is not going to lose its power.
func (c *connection) sync(cancel <-chan struct{}, h *fuse.InHeader, n *inode) error {
	if err := c.fault(volume.Sync, cancel, h, false, n); err == errKilled {
		return err
	} else if err != nil {
		c.d.change(c.epoch, func() error {
			c.d.failSync(n)
			return nil
		})
		return err
	}
	return c.d.change(c.epoch, func() error {
		c.d.syncData(n)
		c.d.naming.Lock()
		defer c.d.naming.Unlock()
		c.d.commit()
		return nil
	})
}

func (c *connection) Fsync(cancel <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	return fuse.ToStatus(c.sync(cancel, &in.InHeader, c.at(in.NodeId)))
}

func (c *connection) FsyncDir(cancel <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	return c.Fsync(cancel, in)
}

// Flush is the end of one of several descriptors of an open file.
func (c *connection) Flush(cancel <-chan struct{}, in *fuse.FlushIn) fuse.Status { return fuse.OK }

func (c *connection) OpenDir(cancel <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	n := c.at(in.NodeId)
	fd, err := n.open(unix.O_RDONLY | unix.O_DIRECTORY)
	if err != nil {
		return fuse.ToStatus(err)
	}
	out.Fh = c.open(n, fd, false)
	return fuse.OK
}

func (c *connection) ReadDir(cancel <-chan struct{}, in *fuse.ReadIn, out *fuse.DirEntryList) fuse.Status {
	f := c.file(in.Fh)
	f.mu.Lock()
	defer f.mu.Unlock()
	if in.Offset == 0 {
		if err := f.list(); err != nil {
			return fuse.ToStatus(err)
		}
	}
	for i := in.Offset; i < uint64(len(f.entries)); i++ {
		e := f.entries[i]
		e.Off = i + 1
		if !out.AddDirEntry(e) {
			break
		}
	}
	return fuse.OK
}

// list reads a directory from its beginning.
func (f *file) list() error {
	f.entries = nil
	if _, err := unix.Seek(f.fd, 0, 0); err != nil {
		return err
	}
	buf := make([]byte, 64<<10)
	for {
		n, err := unix.Getdents(f.fd, buf)
		if err != nil || n == 0 {
			return err
		}
		for b := buf[:n]; len(b) > 0; {
			var e fuse.DirEntry
			size := e.Parse(b)
			e.Name = strings.Clone(e.Name)
			f.entries = append(f.entries, e)
			b = b[size:]
		}
	}
}

func (c *connection) StatFs(cancel <-chan struct{}, h *fuse.InHeader, out *fuse.StatfsOut) fuse.Status {
	var st syscall.Statfs_t
	if err := syscall.Fstatfs(c.d.root.fd, &st); err != nil {
		return fuse.ToStatus(err)
	}
	out.FromStatfsT(&st)
	if all := c.d.faults.Load(); all != nil {
		for _, f := range *all {
			if f.Full && f.Files == "" {
				out.Bavail, out.Bfree = 0, 0
			}
		}
	}
	return fuse.OK
}

func (c *connection) GetXAttr(cancel <-chan struct{}, h *fuse.InHeader, attr string, dest []byte) (uint32, fuse.Status) {
	n, err := unix.Getxattr(c.at(h.NodeId).link(), attr, dest)
	return uint32(max(n, 0)), fuse.ToStatus(err)
}

func (c *connection) ListXAttr(cancel <-chan struct{}, h *fuse.InHeader, dest []byte) (uint32, fuse.Status) {
	n, err := unix.Listxattr(c.at(h.NodeId).link(), dest)
	return uint32(max(n, 0)), fuse.ToStatus(err)
}

func (c *connection) SetXAttr(cancel <-chan struct{}, in *fuse.SetXAttrIn, attr string, data []byte) fuse.Status {
	return c.write(cancel, &in.InHeader, "", true, func(n *inode) error {
		return c.d.amend("attribute "+attr, n, func() error { return unix.Setxattr(n.link(), attr, data, int(in.Flags)) }, xattr(n, attr))
	})
}

func (c *connection) RemoveXAttr(cancel <-chan struct{}, h *fuse.InHeader, attr string) fuse.Status {
	return c.write(cancel, h, "", false, func(n *inode) error {
		return c.d.amend("attribute "+attr, n, func() error { return unix.Removexattr(n.link(), attr) }, xattr(n, attr))
	})
}

// xattr returns what gives an attribute the value that it has now.
func xattr(n *inode, attr string) func() error {
	old := make([]byte, 64<<10) // the most there can be
	size, err := unix.Getxattr(n.link(), attr, old)
	if err != nil {
		return func() error { return unix.Removexattr(n.link(), attr) }
	}
	old = old[:size:size]
	return func() error { return unix.Setxattr(n.link(), attr, old, 0) }
}
