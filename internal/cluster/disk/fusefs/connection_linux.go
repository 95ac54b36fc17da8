package fusefs

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/disk/durable"
	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/sys/lineage"
)

// maxWrite is the maximum size of one write request from the kernel, in bytes.
const maxWrite = durable.MaxWrite

// A connection is one mount of the disk, with the inodes and open files that the kernel refers to. All operations
// use descriptors, never paths, because another process may be renaming a parent directory.
type connection struct {
	fuse.RawFileSystem // returns ENOSYS for the operations that are not implemented here
	d                  *Disk
	epoch              int
	pid                int             // the PID of the node's main process; 0 if unknown
	main               lineage.Process // the node's main process
	exiting            atomic.Bool     // the main process is exiting
	crashed            atomic.Bool     // a trigger has fired, so no further operation may take effect
	locks              locks
	saboteur           atomic.Pointer[saboteur] // nil unless the connection is being recorded

	mu       sync.RWMutex
	nodes    map[uint64]*node
	ids      map[*inode]uint64
	files    map[uint64]*file
	nextID   uint64
	nextFile uint64
}

// A node is an inode that the kernel has looked up.
type node struct {
	*inode
	lookups uint64
}

// A file is an open file or directory.
type file struct {
	n       *inode // pinned, with a descriptor that is good for I/O
	mu      sync.Mutex
	syncing map[uint32]span // by thread: the range of its synchronous write in progress
	entries []fuse.DirEntry // a directory's entries, as of the last read at offset 0
}

// Serve serves FUSE requests on a mounted descriptor of /dev/fuse, and closes the descriptor. It calls ready when
// the mount can be used, and returns when the disk is unmounted.
func (d *Disk) Serve(fd int, ready func()) error {
	return d.serve(fd, 0, nil, func(*recorder) { ready() })
}

// serve is like Serve, for the node whose main process is pid. r is nil for a mount in a namespace.
func (d *Disk) serve(fd, pid int, r *router, ready func(*recorder)) error {
	d.survey(".")
	d.power.Lock()
	if err := d.followRoot(); err != nil {
		d.power.Unlock()
		unix.Close(fd)
		return err
	}
	c := &connection{
		RawFileSystem: fuse.NewDefaultRawFileSystem(), d: d, epoch: d.epoch, pid: pid,
		nodes: make(map[uint64]*node), ids: make(map[*inode]uint64), files: make(map[uint64]*file), nextID: fuse.FUSE_ROOT_ID,
		locks: locks{holders: make(map[*inode][]*holder), waiting: make(map[*fuse.LkIn]*holder)},
	}
	c.main, _ = lineage.Find(pid)
	c.know(d.root)
	d.power.Unlock()
	front := &recorder{connection: c}
	var fs fuse.RawFileSystem = front
	if r != nil {
		fs = guard{fs, r}
	}
	s, err := fuse.NewServer(fs, "/dev/fd/"+strconv.Itoa(fd), &fuse.MountOptions{
		MaxWrite: maxWrite, MaxBackground: 64, DisableReadDirPlus: true, EnableLocks: true, Name: "dist",
		// Otherwise the kernel asks for a file's capabilities before each write. See dropSetID.
		ExtraCapabilities: fuse.CAP_HANDLE_KILLPRIV_V2,
	})
	if err != nil {
		unix.Close(fd)
		c.end()
		return err
	}
	ready(front)
	s.Serve()
	front.stop() // a recording ends with its process at the latest
	c.end()
	return nil
}

// end releases the locks, files and inodes that the kernel does not release when it disconnects.
func (c *connection) end() {
	c.locks.end()
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, f := range c.files {
		c.d.closeFile(f.n)
		delete(c.files, id)
	}
	for id, n := range c.nodes {
		delete(c.nodes, id)
		c.letGo(n.inode)
	}
}

// know counts a lookup of an inode by the kernel, and returns the inode's node ID.
func (c *connection) know(n *inode) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if id, ok := c.ids[n]; ok {
		c.nodes[id].lookups++
		return id
	}
	c.d.retain(n)
	id := c.nextID
	c.nextID++
	c.ids[n], c.nodes[id] = id, &node{n, 1}
	return id
}

func (c *connection) Forget(id, lookups uint64) {
	if n := c.forget(id, lookups); n != nil {
		c.letGo(n)
	}
}

// letGo releases an inode that the kernel has forgotten.
func (c *connection) letGo(n *inode) {
	c.d.change(c.epoch, func() error {
		c.d.reclaim(n)
		return nil
	})
	c.d.release(n, 1)
}

// forget subtracts lookups from an inode's count, and returns the inode if the count has reached zero.
func (c *connection) forget(id, lookups uint64) *inode {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.nodes[id]
	if n == nil || id == fuse.FUSE_ROOT_ID {
		return nil
	}
	if n.lookups -= min(lookups, n.lookups); n.lookups > 0 {
		return nil
	}
	delete(c.nodes, id)
	delete(c.ids, n.inode)
	return n.inode
}

// at returns the inode with a node ID.
func (c *connection) at(id uint64) *inode {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.nodes[id].inode
}

// on calls f with the inode of a request, pinned.
func (c *connection) on(h *fuse.InHeader, f func(n *inode) error) fuse.Status {
	n := c.at(h.NodeId)
	return fuse.ToStatus(c.d.with(func() error { return f(n) }, n))
}

// open takes ownership of a descriptor of a pinned inode, and returns a file handle to the kernel.
func (c *connection) open(n *inode, fd, access int, out *fuse.OpenOut) error {
	if err := c.d.openFile(n, fd, access); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nextFile++
	c.files[c.nextFile] = &file{n: n}
	out.Fh = c.nextFile
	return nil
}

func (c *connection) file(fh uint64) *file {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.files[fh]
}

// write injects faults, and then calls f to modify the entry name in a directory, or the file itself if name is "".
// Faults also select the request by the entries in others. room says whether the change needs disk space.
func (c *connection) write(cancel <-chan struct{}, h *fuse.InHeader, name string, room bool, f func(n *inode) error, others ...entry) fuse.Status {
	return c.on(h, func(n *inode) error {
		if err := c.inject(request{op: volume.Write, header: h, cancel: cancel, room: room, targets: append(others, entry{dir: n, name: name})}); err != nil {
			return err
		}
		return c.d.change(c.epoch, func() error { return f(n) })
	})
}

// entry looks up a name, and fills in the reply to the kernel.
func (c *connection) entry(dir *inode, name string, out *fuse.EntryOut) error {
	n, err := c.d.find(dir, name)
	if err != nil {
		return err
	}
	defer c.d.unpin(n)
	if err := c.attr(n, &out.Attr); err != nil {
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
	if n.isDir && n.buried > 0 {
		out.Nlink = 0
	}
	return nil
}

func (c *connection) Lookup(cancel <-chan struct{}, h *fuse.InHeader, name string, out *fuse.EntryOut) fuse.Status {
	return c.on(h, func(dir *inode) error { return c.entry(dir, name, out) })
}

func (c *connection) GetAttr(cancel <-chan struct{}, in *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	n := c.at(in.NodeId)
	err := c.d.with(func() error { return c.attr(n, &out.Attr) }, n)
	// Before it reads from its cache, the kernel asks by the file's handle whether the file has changed; stat(2) asks
	// without one. Reporting a different mtime makes the kernel drop its cache, so the read reaches this server.
	// Notifying the kernel would do the same, but can deadlock with a request that is stalled.
	if in.Flags()&fuse.FUSE_GETATTR_FH != 0 && c.failsReads(n) {
		out.Mtimensec = uint32(in.Unique % 1e9)
	}
	return fuse.ToStatus(err)
}

func (c *connection) failsReads(n *inode) bool {
	return slices.ContainsFunc(c.d.faults.Load().list(), func(f volume.Fault) bool {
		return (f.Errno != 0 || f.At != 0) && f.Ops&volume.Read != 0 && f.Matches(c.d.name(n))
	})
}

func (c *connection) SetAttr(cancel <-chan struct{}, in *fuse.SetAttrIn, out *fuse.AttrOut) fuse.Status {
	size, resize := in.GetSize()
	return c.write(cancel, &in.InHeader, "", false, func(n *inode) error {
		if in.Valid&fuse.FATTR_KILL_SUIDGID != 0 {
			c.d.dropSetID(n)
		}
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
			if err := c.d.setTimes(n, times); err != nil {
				return err
			}
		}
		return c.attr(n, &out.Attr)
	})
}

// dropSetID clears the setuid and setgid bits of a file, as Linux does when its owner changes or an
// unprivileged process modifies it. With CAP_HANDLE_KILLPRIV_V2, the kernel leaves that to the server.
func (d *Disk) dropSetID(n *inode) {
	var st unix.Stat_t
	if unix.Fstat(n.fd, &st) != nil {
		return
	}
	before := st.Mode &^ unix.S_IFMT
	after := before &^ unix.S_ISUID
	if before&unix.S_IXGRP != 0 {
		after &^= unix.S_ISGID
	}
	if after != before { // only an unprivileged server can fail here, and then its own write clears the bits
		d.amend("mode", n, func() error { return unix.Chmod(n.link(), after) }, func() error { return unix.Chmod(n.link(), before) })
	}
}

func (c *connection) truncate(n *inode, in *fuse.SetAttrIn, size int64) error {
	fd := -1
	if fh, ok := in.GetFh(); ok {
		if f := c.file(fh); f != nil {
			fd = f.n.fd
		}
	}
	if fd < 0 {
		var err error
		if fd, err = n.open(unix.O_RDWR); err != nil {
			return err
		}
		defer unix.Close(fd)
	}
	return c.d.truncate(n, fd, size)
}

// own changes the owner of a new file to the user of the process that created it, if that user is not the server's.
// at and name are as for fchownat.
func (c *connection) own(dir *inode, at int, name string, h *fuse.InHeader) error {
	if os.Geteuid() != 0 || h.Uid == 0 && h.Gid == 0 {
		return nil
	}
	gid := int(h.Gid)
	var st unix.Stat_t
	if unix.Fstat(dir.fd, &st) == nil && st.Mode&unix.S_ISGID != 0 {
		gid = -1
	}
	return unix.Fchownat(at, name, int(h.Uid), gid, unix.AT_SYMLINK_NOFOLLOW|unix.AT_EMPTY_PATH)
}

// make calls f to create a name, and fills in the reply to the kernel.
func (c *connection) make(cancel <-chan struct{}, h *fuse.InHeader, name string, out *fuse.EntryOut, f func(dir *inode) error) fuse.Status {
	return c.write(cancel, h, name, true, func(dir *inode) error {
		if err := c.d.make("create", dir, name, func() error { return f(dir) }); err != nil {
			return err
		}
		if err := c.own(dir, dir.fd, name, h); err != nil {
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
			n := c.at(in.Oldnodeid)
			return c.d.with(func() error { return unix.Linkat(unix.AT_FDCWD, n.link(), dir.fd, name, unix.AT_SYMLINK_FOLLOW) }, n)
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
	to := c.at(in.Newdir)
	return c.write(cancel, &in.InHeader, old, false, func(dir *inode) error {
		return c.d.with(func() error { return c.d.rename(dir, old, to, name, uint(in.Flags)) }, to)
	}, entry{dir: to, name: name})
}

func (c *connection) Readlink(cancel <-chan struct{}, h *fuse.InHeader) ([]byte, fuse.Status) {
	b := make([]byte, unix.PathMax)
	size, status := c.fetch(h, func(n *inode) (int, error) { return unix.Readlinkat(n.fd, "", b) })
	return b[:size], status
}

// fetch is like on, for a call that returns a size.
func (c *connection) fetch(h *fuse.InHeader, f func(n *inode) (int, error)) (uint32, fuse.Status) {
	size := 0
	status := c.on(h, func(n *inode) (err error) {
		size, err = f(n)
		return err
	})
	return uint32(max(size, 0)), status
}

// access returns the mode in which the server opens a file for a process. A writable file is also opened for
// reading, because the server reads the old contents before each write.
func access(flags uint32) int {
	if flags&unix.O_ACCMODE == unix.O_RDONLY {
		return unix.O_RDONLY
	}
	return unix.O_RDWR
}

func (c *connection) Create(cancel <-chan struct{}, in *fuse.CreateIn, name string, out *fuse.CreateOut) fuse.Status {
	return c.write(cancel, &in.InHeader, name, true, func(dir *inode) error {
		fd := -1
		err := c.d.make("create", dir, name, func() (err error) {
			fd, err = unix.Openat(dir.fd, name, unix.O_RDWR|unix.O_CREAT|unix.O_EXCL|unix.O_NOFOLLOW|unix.O_CLOEXEC, in.Mode&^unix.S_IFMT)
			return err
		})
		made := err == nil
		if err == unix.EEXIST && in.Flags&unix.O_EXCL == 0 { // another process has just created the file
			fd, err = unix.Openat(dir.fd, name, access(in.Flags)|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
		}
		if err != nil {
			return err
		}
		if made {
			err = c.own(dir, dir.fd, name, &in.InHeader)
		}
		if err != nil {
			unix.Close(fd)
			return err
		}
		if !made {
			return c.opened(fd, access(in.Flags), location{dir.key, name}, out)
		}
		return c.opened(fd, unix.O_RDWR, location{dir.key, name}, out)
	})
}

func (c *connection) Tmpfile(cancel <-chan struct{}, in *fuse.CreateIn, out *fuse.CreateOut) fuse.Status {
	return c.write(cancel, &in.InHeader, "", true, func(dir *inode) error {
		fd, err := unix.Openat(dir.fd, ".", unix.O_TMPFILE|unix.O_RDWR|unix.O_CLOEXEC, in.Mode&^unix.S_IFMT)
		if err != nil {
			return err
		}
		if err := c.own(dir, fd, "", &in.InHeader); err != nil {
			unix.Close(fd)
			return err
		}
		return c.opened(fd, unix.O_RDWR, location{}, out)
	})
}

// opened takes ownership of the descriptor of a new file, and returns the file's node ID and handle to the kernel.
func (c *connection) opened(fd, access int, at location, out *fuse.CreateOut) error {
	var n *inode
	path, err := unix.Open(fdPath(fd), unix.O_PATH|unix.O_CLOEXEC, 0)
	if err == nil {
		n, err = c.d.intern(path, at)
	}
	if err == nil {
		defer c.d.unpin(n)
		err = c.attr(n, &out.Attr)
	}
	if err != nil {
		unix.Close(fd)
		return err
	}
	if err := c.open(n, fd, access, &out.OpenOut); err != nil {
		return err
	}
	out.NodeId = c.know(n)
	return nil
}

func (c *connection) Open(cancel <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	return c.on(&in.InHeader, func(n *inode) error {
		fd, err := n.open(access(in.Flags))
		if err != nil {
			return err
		}
		return c.open(n, fd, access(in.Flags), out)
	})
}

func (c *connection) Release(cancel <-chan struct{}, in *fuse.ReleaseIn) { c.close(in.Fh) }
func (c *connection) ReleaseDir(in *fuse.ReleaseIn)                      { c.close(in.Fh) }

func (c *connection) close(fh uint64) {
	c.mu.Lock()
	f := c.files[fh]
	delete(c.files, fh)
	c.mu.Unlock()
	if f != nil {
		c.locks.released(f.n, fh)
		c.d.closeFile(f.n)
	}
}

// Flush is called each time one of an open file's descriptors is closed.
func (c *connection) Flush(cancel <-chan struct{}, in *fuse.FlushIn) fuse.Status {
	if f := c.file(in.Fh); f != nil {
		c.locks.closed(f.n, in.Fh, in.LockOwner)
	}
	return fuse.OK
}

func (c *connection) OpenDir(cancel <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	return c.Open(cancel, in, out)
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
	f.n.mu.Lock() // all handles of the directory share one offset
	defer f.n.mu.Unlock()
	f.entries = nil
	if _, err := unix.Seek(f.n.fd, 0, 0); err != nil {
		return err
	}
	buf := make([]byte, 64<<10)
	for {
		n, err := unix.Getdents(f.n.fd, buf)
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
	if err := syscall.Fstatfs(c.d.grave.fd, &st); err != nil {
		return fuse.ToStatus(err)
	}
	out.FromStatfsT(&st)
	for _, f := range c.d.faults.Load().list() {
		if f.Full && f.Files == "" {
			out.Bavail, out.Bfree = 0, 0
		}
	}
	return fuse.OK
}

func (c *connection) GetXAttr(cancel <-chan struct{}, h *fuse.InHeader, attr string, dest []byte) (uint32, fuse.Status) {
	return c.fetch(h, func(n *inode) (int, error) { return unix.Getxattr(n.link(), attr, dest) })
}

func (c *connection) ListXAttr(cancel <-chan struct{}, h *fuse.InHeader, dest []byte) (uint32, fuse.Status) {
	return c.fetch(h, func(n *inode) (int, error) { return unix.Listxattr(n.link(), dest) })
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

// xattr returns a function that restores an extended attribute to its current value.
func xattr(n *inode, attr string) func() error {
	old := make([]byte, 64<<10) // the maximum size of a value
	size, err := unix.Getxattr(n.link(), attr, old)
	if err != nil {
		return func() error { return unix.Removexattr(n.link(), attr) }
	}
	old = slices.Clone(old[:size])
	return func() error { return unix.Setxattr(n.link(), attr, old, 0) }
}
