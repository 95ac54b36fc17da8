package fusefs

import (
	"cmp"
	"errors"
	"os"
	"sync"
	"sync/atomic"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/disk/durable"
	"github.com/distkit/dist/internal/cluster/disk/fileop"
	"github.com/distkit/dist/internal/cluster/disk/volume"
)

// A recorder wraps a connection. While recording, it logs the requests that a trigger counts as
// writes and syncs. It executes them one at a time, so that the log has them in the order in which
// they took effect.
type recorder struct {
	*connection
	flusher atomic.Uint32 // the thread whose syncs only write back mapped pages; 0: none

	// gate is held for writing while a recording starts or stops, so that each request is either in
	// a snapshot or in the log.
	gate sync.RWMutex
	out  *os.File
	log  *fileop.Writer // nil unless it is recording

	order  sync.Mutex
	writes triggers // used only to distinguish the pieces of one write from the next write
	logged tick     // the newest change in the log
}

// GetXAttr executes the commands of package fileop.
func (r *recorder) GetXAttr(cancel <-chan struct{}, h *fuse.InHeader, attr string, dest []byte) (uint32, fuse.Status) {
	var err error
	switch fileop.Command(attr) {
	case fileop.Start:
		err = r.start()
	case fileop.Stop:
		err = r.stop()
	case fileop.Acknowledge:
		r.mark(fileop.Ack)
	case fileop.BeginFlush:
		r.flusher.Store(h.Pid)
		r.mark(fileop.Flushing)
	case fileop.EndFlush:
		r.flusher.Store(0)
		r.mark(fileop.Flushed)
	default:
		f, ok := fileop.Command(attr).Failure()
		if !ok {
			return r.connection.GetXAttr(cancel, h, attr, dest)
		}
		r.do(func() fuse.Status { return fuse.OK }, func() { r.saboteur.Load().Failure = f })
	}
	if err != nil {
		return uint32(copy(dest, err.Error())), fuse.OK
	}
	return 0, fuse.OK
}

func (r *recorder) start() (err error) {
	r.gate.Lock()
	defer r.gate.Unlock()
	if r.log != nil {
		return errors.New("the disk is being recorded already")
	}
	if r.out, err = os.OpenFile(fileop.Path(r.d.dir), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600); err != nil {
		return err
	}
	r.d.Sync()
	r.log = fileop.NewWriter(r.out)
	r.saboteur.Store(new(saboteur))
	r.snapshot()
	return nil
}

func (r *recorder) stop() error {
	r.gate.Lock()
	defer r.gate.Unlock()
	if r.log == nil {
		return errors.New("the disk is not being recorded")
	}
	r.snapshot()
	err := errors.Join(r.log.Flush(), r.out.Close())
	r.log = nil
	r.saboteur.Store(nil)
	return err
}

func (r *recorder) snapshot() {
	r.log.Fail(fileop.Snapshot(r.d.dir, r.log.Add))
	r.log.Add(fileop.Op{Kind: fileop.End})
}

func (r *recorder) mark(kind fileop.Kind) {
	r.do(func() fuse.Status { return fuse.OK }, func() { r.add(fileop.Op{Kind: kind}) })
}

// do executes a request. While recording, it then calls log if the request has succeeded.
func (r *recorder) do(request func() fuse.Status, log func()) fuse.Status {
	return r.try(request, log, fileop.Op{})
}

// try is like do. If a saboteur fails the request, it logs failed as an op of the kind Other.
func (r *recorder) try(request func() fuse.Status, log func(), failed fileop.Op) fuse.Status {
	r.gate.RLock()
	defer r.gate.RUnlock()
	if r.log == nil {
		return request()
	}
	r.order.Lock()
	defer r.order.Unlock()
	status := request()
	switch {
	case status.Ok(), r.saboteur.Load().written:
		log()
	case r.saboteur.Load().noted.Injected != "":
		failed.Kind = fileop.Other
		r.add(failed)
	default:
		r.add(fileop.Op{Kind: fileop.Other})
	}
	return status
}

// add logs an op, with the state of the journal after it.
func (r *recorder) add(op fileop.Op) {
	d := r.d
	d.naming.Lock()
	op.Committed = int64(d.committed)
	if len(d.names) > 0 {
		last := d.names[len(d.names)-1]
		op.Journal = int64(last.at)
		op.Presized = last.at > r.logged && last.sizes != nil
		r.logged = last.at
	}
	d.naming.Unlock()
	r.saboteur.Load().annotate(&op)
	r.log.Add(op)
}

func (r *recorder) ino(id uint64) uint64 { return r.at(id).key.ino }

// describe returns an op of a kind, with the current attributes of an inode.
func (r *recorder) describe(kind fileop.Kind, id uint64) (op fileop.Op) {
	n := r.at(id)
	r.log.Fail(r.d.with(func() (err error) {
		op, err = fileop.DescribeOpen(n.fd)
		return err
	}, n))
	op.Kind = kind
	return op
}

// named logs the new name of an inode.
func (r *recorder) named(kind fileop.Kind, dir uint64, name string, out *fuse.EntryOut) {
	op := r.describe(kind, out.NodeId)
	op.Dir, op.Name = r.ino(dir), name
	r.add(op)
}

func (r *recorder) Create(cancel <-chan struct{}, in *fuse.CreateIn, name string, out *fuse.CreateOut) fuse.Status {
	return r.do(func() fuse.Status { return r.connection.Create(cancel, in, name, out) },
		func() { r.named(fileop.Create, in.NodeId, name, &out.EntryOut) })
}

func (r *recorder) Tmpfile(cancel <-chan struct{}, in *fuse.CreateIn, out *fuse.CreateOut) fuse.Status {
	return r.do(func() fuse.Status { return r.connection.Tmpfile(cancel, in, out) },
		func() { r.named(fileop.Create, in.NodeId, "", &out.EntryOut) })
}

func (r *recorder) Mknod(cancel <-chan struct{}, in *fuse.MknodIn, name string, out *fuse.EntryOut) fuse.Status {
	return r.do(func() fuse.Status { return r.connection.Mknod(cancel, in, name, out) },
		func() { r.named(fileop.Create, in.NodeId, name, out) })
}

func (r *recorder) Mkdir(cancel <-chan struct{}, in *fuse.MkdirIn, name string, out *fuse.EntryOut) fuse.Status {
	return r.do(func() fuse.Status { return r.connection.Mkdir(cancel, in, name, out) },
		func() { r.named(fileop.Create, in.NodeId, name, out) })
}

func (r *recorder) Symlink(cancel <-chan struct{}, h *fuse.InHeader, to, name string, out *fuse.EntryOut) fuse.Status {
	return r.do(func() fuse.Status { return r.connection.Symlink(cancel, h, to, name, out) },
		func() { r.named(fileop.Create, h.NodeId, name, out) })
}

func (r *recorder) Link(cancel <-chan struct{}, in *fuse.LinkIn, name string, out *fuse.EntryOut) fuse.Status {
	return r.do(func() fuse.Status { return r.connection.Link(cancel, in, name, out) },
		func() { r.named(fileop.Link, in.NodeId, name, out) })
}

func (r *recorder) Unlink(cancel <-chan struct{}, h *fuse.InHeader, name string) fuse.Status {
	return r.do(func() fuse.Status { return r.connection.Unlink(cancel, h, name) },
		func() { r.add(fileop.Op{Kind: fileop.Remove, Dir: r.ino(h.NodeId), Name: name}) })
}

func (r *recorder) Rmdir(cancel <-chan struct{}, h *fuse.InHeader, name string) fuse.Status {
	return r.do(func() fuse.Status { return r.connection.Rmdir(cancel, h, name) },
		func() { r.add(fileop.Op{Kind: fileop.Remove, Dir: r.ino(h.NodeId), Name: name}) })
}

func (r *recorder) Rename(cancel <-chan struct{}, in *fuse.RenameIn, old, name string) fuse.Status {
	return r.do(func() fuse.Status { return r.connection.Rename(cancel, in, old, name) }, func() {
		op := fileop.Op{Kind: fileop.Rename, Dir: r.ino(in.NodeId), Name: old, NewDir: r.ino(in.Newdir), NewName: name}
		if in.Flags&unix.RENAME_EXCHANGE != 0 {
			op.Kind = fileop.Exchange
		}
		r.add(op)
	})
}

func (r *recorder) SetXAttr(cancel <-chan struct{}, in *fuse.SetXAttrIn, attr string, data []byte) fuse.Status {
	return r.do(func() fuse.Status { return r.connection.SetXAttr(cancel, in, attr, data) },
		func() { r.add(r.describe(fileop.SetMeta, in.NodeId)) })
}

func (r *recorder) RemoveXAttr(cancel <-chan struct{}, h *fuse.InHeader, attr string) fuse.Status {
	return r.do(func() fuse.Status { return r.connection.RemoveXAttr(cancel, h, attr) },
		func() { r.add(r.describe(fileop.SetMeta, h.NodeId)) })
}

func (r *recorder) SetAttr(cancel <-chan struct{}, in *fuse.SetAttrIn, out *fuse.AttrOut) fuse.Status {
	return r.do(func() fuse.Status { return r.connection.SetAttr(cancel, in, out) }, func() {
		op := r.describe(fileop.Other, in.NodeId)
		meta, resize := in.Valid&(fuse.FATTR_MODE|fuse.FATTR_UID|fuse.FATTR_GID) != 0, in.Valid&fuse.FATTR_SIZE != 0
		if meta {
			op.Kind = fileop.SetMeta
		}
		if meta || !resize {
			r.add(op)
		}
		if resize {
			op.Kind, op.Joined = fileop.Truncate, meta
			r.add(op)
		}
	})
}

func (r *recorder) Write(cancel <-chan struct{}, in *fuse.WriteIn, data []byte) (n uint32, status fuse.Status) {
	status = r.do(func() (status fuse.Status) {
		n, status = r.connection.Write(cancel, in, data)
		return status
	}, func() {
		op := r.describe(fileop.Write, in.NodeId)
		op.Off, op.Data, op.Mapped = int64(in.Offset), data[:cmp.Or(int(n), len(data))], in.WriteFlags&fuse.WRITE_CACHE != 0
		piece := fileRequest(volume.Write, cancel, &in.InHeader, r.file(in.Fh).n)
		piece.written = span{Off: op.Off, End: op.Off + int64(len(data))}
		op.Joined = op.Mapped || r.writes.continues(&piece)
		r.add(op)
	})
	return n, status
}

func (r *recorder) Fallocate(cancel <-chan struct{}, in *fuse.FallocateIn) fuse.Status {
	return r.do(func() fuse.Status { return r.connection.Fallocate(cancel, in) }, func() {
		op := r.describe(fileop.Allocate, in.NodeId)
		op.Off, op.Size = int64(in.Offset), 0
		if in.Mode&durable.Clearing != 0 {
			op.Len = int64(in.Length)
		}
		if in.Mode&unix.FALLOC_FL_KEEP_SIZE == 0 {
			op.Size = int64(in.Offset + in.Length)
		}
		r.add(op)
	})
}

func (r *recorder) Fsync(cancel <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	if flusher := r.flusher.Load(); flusher != 0 && flusher == in.Pid {
		return fuse.OK
	}
	f := r.file(in.Fh)
	s := f.takeSync(in)
	op := fileop.Op{Kind: fileop.Sync, File: f.n.key.ino}
	if s != durable.WholeFile {
		op.Off, op.Len = s.Off, s.End-s.Off
	}
	return r.try(func() fuse.Status { return r.fsync(cancel, in, f.n, s) }, func() { r.add(op) }, op)
}

// syncDisk handles a thread's call to sync(2) or syncfs(2).
func (r *recorder) syncDisk(tid uint32) fuse.Status {
	return r.do(func() fuse.Status { return r.syncfs(tid) }, func() { r.add(fileop.Op{Kind: fileop.SyncAll}) })
}

func (r *recorder) FsyncDir(cancel <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	return r.Fsync(cancel, in)
}
