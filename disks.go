package dist

import (
	"context"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/private"
)

// PowerOff simulates a power failure: it kills all of the node's processes and discards their
// unsynced writes. [Node.Restart] then starts the node with what a real disk would hold:
//
//	n.PowerOff(ctx)
//	n.Restart(ctx)
//
// PowerOff rolls back only [Node.Dir], where the following is durable:
//
//   - File data, after fsync or fdatasync. Until then a file keeps its old contents and size, and a
//     new file is empty. An O_SYNC or O_DSYNC write, or an msync, syncs only its own blocks.
//   - Changes made by the test itself.
//   - Directory operations, such as creating and renaming, in order, as on ext4. Syncing any
//     directory makes all of them durable. Syncing a file also makes the directory operations
//     durable that came before the file's last change, unless the file has only been overwritten in
//     place. A file renamed before it is synced can end up empty under its new name.
//   - The size that ftruncate or fallocate gives a new file before any write or sync, under the
//     same rules as a directory operation.
//   - Everything, after sync(2) or syncfs(2).
//   - Possibly the first sectors of the last write, depending on the test's seed (DIST_SEED).
//
// The test log and [Disk.Lost] report what was lost. A node that was already killed also loses its
// unsynced writes.
//
// Peers see the node's connections close, unless its links to them are cut or severed. Data that it
// had sent into such a link is lost, which leaves half-open connections; see
// docs/reference/network.md.
//
// PowerOff needs Linux with FUSE, and user namespaces, root or fusermount3; see
// docs/reference/disks.md. A test's nodes are set up for it only if distgen has seen the call.
func (n *Node) PowerOff(ctx context.Context) error {
	n.held.T().Helper()
	return n.apply(ctx, fault.PowerOff, fault.Args{})
}

// A Disk is the disk that holds [Node.Dir], or a selection of its files and operations. Its faults
// persist across restarts until [Disk.Heal] or the end of the test.
//
//	n.Disk().Full()
//	n.Disk().Files("wal").Syncs().Fail(syscall.EIO)
//
// Once a fault has failed one of its operations, a process may exit without failing the test. Use
// [Node.Wait] and [Node.Restart] to bring it back.
//
// As with other faults, an error also fails the test. Except for [Disk.FlipBits] and
// [Disk.Truncate], disk faults have the requirements of [Node.PowerOff].
type Disk struct {
	n        *Node
	selected fault.Args
}

// Disk returns the node's disk.
func (n *Node) Disk() *Disk { return &Disk{n: n} }

// Files selects the files that match a [path.Match] pattern, relative to the node's directory, and
// everything below matching directories. A pattern without a slash matches names in any directory.
// A trailing slash is ignored, and the pattern may start with "./" or [Node.Dir]. Symbolic links
// are not followed. A second call replaces the pattern.
//
// If a fault's pattern never matches a file on any node it is used on, the test fails at the end.
func (d *Disk) Files(pattern string) *Disk {
	c := *d
	c.selected.Files = pattern
	return &c
}

// Reads selects reads of file contents. With [Disk.Fail], even reads of cached data fail, and
// faulting in a page of a mapped file raises SIGBUS.
func (d *Disk) Reads() *Disk {
	c := *d
	c.selected.Reads = true
	return &c
}

// Writes selects operations that modify the disk, such as write, create and rename, but not syncs.
func (d *Disk) Writes() *Disk {
	c := *d
	c.selected.Writes = true
	return &c
}

// Syncs selects fsync and similar calls.
func (d *Disk) Syncs() *Disk {
	c := *d
	c.selected.Syncs = true
	return &c
}

// Full makes operations that need more space fail with ENOSPC. That includes appending and writing
// into a hole, unless fallocate has reserved the space. Overwriting and deleting still work.
func (d *Disk) Full() error {
	d.n.held.T().Helper()
	return d.n.apply(context.Background(), fault.DiskFull, d.selected)
}

// Fail makes the selected operations, by default writes and syncs, fail with errno and write
// nothing.
//
// The data of a failed sync is lost even if a later sync succeeds, because Linux marks the pages
// clean. [Node.PowerOff] exposes the loss.
func (d *Disk) Fail(errno syscall.Errno) error {
	d.n.held.T().Helper()
	args := d.selected
	args.Errno = errno
	return d.n.apply(context.Background(), fault.DiskFail, args)
}

// Slow delays the selected operations, by default every read, write and sync. Reads from the page
// cache are not delayed. A node that is waiting for its disk can still be killed.
func (d *Disk) Slow(delay time.Duration) error {
	d.n.held.T().Helper()
	args := d.selected
	args.Delay = delay
	return d.n.apply(context.Background(), fault.DiskSlow, args)
}

// Reorder makes power failures keep some unsynced changes, as ext4's writeback might: a prefix of
// the name and size changes, a prefix of each file's appends, and any of its overwritten blocks.
// The test's seed chooses which. One power failure in three keeps all directory operations and no
// unsynced data. A file that was replaced by renaming an unsynced file over it is then empty.
//
// Reorder lasts until [Disk.Heal], and takes no selectors. [Lost] reports what survived.
func (d *Disk) Reorder() error {
	d.n.held.T().Helper()
	return d.n.apply(context.Background(), fault.DiskReorder, d.selected)
}

// At returns a trigger that fires just before the k-th selected file operation, counting from 1
// once it is armed:
//
//	n.Disk().Files("*.snap").Syncs().At(2).PowerOff()
//	… // make the node take snapshots
//	n.Wait(ctx)
//	n.Restart(ctx)
//
// Without [Disk.Reads], [Disk.Writes] or [Disk.Syncs], it counts writes and syncs, across all of
// the node's threads and processes. An O_SYNC write counts as one of each. A store to a mapped page
// does not count, but its msync does.
func (d *Disk) At(k int) *Trigger {
	t := &Trigger{n: d.n, op: fault.Op{Nodes: []string{d.n.Name()}, Args: d.selected}}
	t.op.Args.At = int64(k)
	t.arming = private.Get(d.n).Announce(t.op)
	return t
}

// A Trigger crashes a node at a file operation, once. That operation and all later ones have no
// effect and never return. The crash does not fail the test.
//
// Kill and PowerOff return once the trigger is armed. [Node.Wait] waits for the crash, and the test
// log then names the operation. A trigger stays armed across restarts, and can be armed while the
// node is down. If it fires before the node is ready, [Node.Restart] returns a *[LostError] without
// failing the test.
//
// A trigger that never fires fails the test at the end, unless [Disk.Heal] or [Node.Replace]
// disarmed it. A test that calls [Disk.At] also fails if none of its triggers ever fires.
type Trigger struct {
	n      *Node
	op     fault.Op // Kind is set by arm
	arming func()
	id     atomic.Int64 // the ID of the op that last armed the trigger
}

// Kill arms the trigger to crash the node like [Node.Kill]. All writes survive, including stores to
// mapped pages.
func (t *Trigger) Kill() error {
	t.n.held.T().Helper()
	return t.arm(fault.KillAt)
}

// PowerOff arms the trigger to crash the node like [Node.PowerOff].
func (t *Trigger) PowerOff() error {
	t.n.held.T().Helper()
	return t.arm(fault.PowerOffAt)
}

func (t *Trigger) arm(kind string) error {
	t.n.held.T().Helper()
	t.arming()
	op := t.op
	op.Kind = kind
	a, err := private.Get(t.n).Apply(context.Background(), op)
	t.id.Store(int64(a.Op.ID))
	return t.n.tester.injected(err)
}

// Fired reports whether the trigger has crashed the node since it was last armed. A client may see
// the crash slightly earlier, so call it after [Disk.Heal] or [Node.Wait].
func (t *Trigger) Fired() bool {
	t.n.held.T().Helper()
	_, fired := private.Get(t.n).Progress(int(t.id.Load()))
	return fired
}

// Heal ends all of the disk's faults, regardless of selectors. Delayed operations resume at once,
// and pending triggers are disarmed.
func (d *Disk) Heal() error {
	d.n.held.T().Helper()
	return d.n.apply(context.Background(), fault.DiskHeal, fault.Args{})
}

// Lost describes what a power failure rolled back. Its String method returns a one-line summary.
// Its fields are:
//
//	Files    []volume.LostFile // the Name and lost Bytes of each file, and the Torn bytes that were kept
//	Names    []string          // directory changes that were undone: "rename a to b"
//	Kept     []string          // unsynced changes that survived because the test edited those files
//	Survived []string          // unsynced changes that survived because of Disk.Reorder
//
// For details, see [volume.Lost] or run
//
//	go doc github.com/distkit/dist/internal/cluster/disk/volume.Lost
type Lost = volume.Lost

// Lost returns what the last [Node.PowerOff] or [Trigger.PowerOff] rolled back. If that is always
// the zero value, the test only cuts the power when everything is synced.
func (d *Disk) Lost() Lost {
	d.n.held.T().Helper()
	private.Get(d.n).Settle()
	return d.n.node.Lost()
}
