package fusefs

import (
	"cmp"
	"slices"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/disk/durable"
	"github.com/distkit/dist/internal/cluster/disk/volume"
)

// fileRequest returns the request for an operation on the contents of an open file.
func fileRequest(op volume.Op, cancel <-chan struct{}, h *fuse.InHeader, n *inode) request {
	return request{op: op, header: h, cancel: cancel, targets: []entry{{dir: n}}}
}

// misaligned reports whether a block device would reject an O_DIRECT transfer. FUSE leaves that
// check to the server, but does not pass on the address of the buffer.
func misaligned(flags uint32, off uint64, size uint32) bool {
	return flags&unix.O_DIRECT != 0 && (off%sectorSize != 0 || size%sectorSize != 0)
}

func (c *connection) Read(cancel <-chan struct{}, in *fuse.ReadIn, buf []byte) (fuse.ReadResult, fuse.Status) {
	if misaligned(in.Flags, in.Offset, in.Size) {
		return nil, fuse.EINVAL
	}
	n := c.file(in.Fh).n
	if err := c.inject(fileRequest(volume.Read, cancel, &in.InHeader, n)); err != nil {
		return nil, fuse.ToStatus(err)
	}
	return fuse.ReadResultFd(uintptr(n.fd), int64(in.Offset), len(buf)), fuse.OK
}

func (c *connection) Write(cancel <-chan struct{}, in *fuse.WriteIn, data []byte) (uint32, fuse.Status) {
	f, s := c.file(in.Fh), span{Off: int64(in.Offset), End: int64(in.Offset) + int64(len(data))}
	r := fileRequest(volume.Write, cancel, &in.InHeader, f.n)
	r.written, r.writeback = s, in.WriteFlags&fuse.WRITE_CACHE != 0
	if !r.writeback && misaligned(in.Flags, in.Offset, in.Size) {
		return 0, fuse.EINVAL
	}
	r.room = (c.d.faults.Load() != nil || c.saboteur.Load() != nil) && c.d.needsSpace(f.n, s)
	err := c.inject(r)
	if err == errShort {
		half := len(data) / 2
		if in.Flags&unix.O_DIRECT != 0 {
			half = max(sectorSize, half-half%sectorSize)
		}
		data, s.End, err = data[:half], s.Off+int64(half), nil
	}
	// FUSE has copied the data into the page cache already, and a mapping would go on showing what the file does not have. No
	// real file system does that, but a write may take effect and still fail.
	sab := c.saboteur.Load()
	shown := err != nil && sab != nil && sab.noted.Injected != "" && isMapped(in.Pid, f.n, s)
	if shown {
		sab.noted.Injected += ", after it has taken effect"
		sab.written = true
	}
	// A real full disk rejects a store to a mapped hole immediately, with SIGBUS. Here the store has
	// already succeeded, so msync gets the error. The page is still written, because dropping it would
	// lose data that a full disk never loses.
	if err == nil || shown || err == unix.ENOSPC && r.writeback && r.room {
		err = cmp.Or(c.d.change(c.epoch, func() error {
			if in.WriteFlags&fuse.WRITE_KILL_SUIDGID != 0 {
				c.d.dropSetID(f.n)
			}
			return c.d.write(f.n, data, s.Off, r.writeback)
		}), err)
	}
	if err != nil {
		return 0, fuse.ToStatus(err)
	}
	if !r.writeback && in.Flags&(unix.O_SYNC|unix.O_DSYNC) != 0 {
		f.expectSync(in.Pid, s)
	}
	return uint32(len(data)), fuse.OK
}

// expectSync records one piece of a synchronous write. After the last piece the same thread sends a
// request that looks like any fsync, because FUSE does not pass on the range.
func (f *file) expectSync(tid uint32, s span) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.syncing == nil {
		f.syncing = make(map[uint32]span)
	}
	if before, ok := f.syncing[tid]; ok && before.End == s.Off {
		s.Off = before.Off
	}
	f.syncing[tid] = s
}

// takeSync returns the span that a sync request is for.
func (f *file) takeSync(in *fuse.FsyncIn) span {
	f.mu.Lock()
	s, ok := f.syncing[in.Pid]
	delete(f.syncing, in.Pid)
	f.mu.Unlock()
	switch {
	case ok:
		return s
	case dataOnly(in):
		return msyncSpan(in.Pid, f.n)
	}
	return durable.WholeFile
}

// dataOnly reports whether a request has FUSE_FSYNC_FDATASYNC, as for fdatasync, O_DSYNC and msync.
func dataOnly(in *fuse.FsyncIn) bool { return in.FsyncFlags&1 != 0 }

func (c *connection) Fallocate(cancel <-chan struct{}, in *fuse.FallocateIn) fuse.Status {
	if in.Mode&^(durable.Clearing|unix.FALLOC_FL_KEEP_SIZE) != 0 {
		return fuse.Status(unix.EOPNOTSUPP)
	}
	n, s := c.file(in.Fh).n, span{Off: int64(in.Offset), End: int64(in.Offset + in.Length)}
	room := in.Mode&unix.FALLOC_FL_PUNCH_HOLE == 0 && c.d.needsSpace(n, s)
	return c.write(cancel, &in.InHeader, "", room, func(n *inode) error {
		if in.Uid != 0 { // this request has no KILL_SUIDGID flag
			c.d.dropSetID(n)
		}
		return c.d.allocate(n, in.Mode, s)
	})
}

// fsync syncs a span of a file, or a directory. It does not sync the underlying file system,
// because the real machine is not going to lose power.
func (c *connection) fsync(cancel <-chan struct{}, in *fuse.FsyncIn, n *inode, s span) fuse.Status {
	failure := c.inject(fileRequest(volume.Sync, cancel, &in.InHeader, n))
	if failure == errKilled {
		return fuse.ToStatus(failure)
	}
	return fuse.ToStatus(c.d.change(c.epoch, func() error {
		if failure != nil {
			c.d.failSync(n, s)
			return failure
		}
		return c.d.sync(n, s, dataOnly(in))
	}))
}

// syncfs syncs the whole disk for a thread. A fault applies if it selects any file with unsynced
// data.
func (c *connection) syncfs(tid uint32) fuse.Status {
	h := &fuse.InHeader{Opcode: opSyncfs, Caller: fuse.Caller{Pid: tid}}
	r, files := request{op: volume.Sync, header: h}, c.d.unsynced()
	for _, n := range files {
		c.d.retain(n)
		defer c.d.release(n, 1)
		r.targets = append(r.targets, entry{dir: n})
	}
	failure := c.inject(r)
	if failure == errKilled {
		return fuse.ToStatus(failure)
	}
	return fuse.ToStatus(c.d.change(c.epoch, func() error {
		if failure == nil {
			c.d.syncAll()
			return nil
		}
		for _, n := range files {
			one := fileRequest(volume.Sync, nil, h, n)
			if slices.ContainsFunc(c.d.faults.Load().list(), func(f volume.Fault) bool { return f.Errno != 0 && c.d.selects(f, &one) }) {
				c.d.failSync(n, durable.WholeFile)
			}
		}
		return failure
	}))
}
