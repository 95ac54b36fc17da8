package dist

import (
	"context"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/private"
	"github.com/distkit/dist/runtime/volume"
)

// PowerOff ends the node as a power failure does: all its processes are killed, and what they
// had written and not synced is gone. [Node.Restart] starts the node again with what a disk would
// have:
//
//	n.PowerOff(ctx)
//	n.Restart(ctx)
//
// PowerOff is about the node's directory, [Node.Dir]. What is durable there:
//
//   - Data of a file, when the file was synced (fsync, fdatasync). Until then it has its old bytes and
//     size, and a new file is empty. A write with O_SYNC or O_DSYNC syncs its own blocks, as msync does.
//   - What the test itself has changed in the directory.
//   - Names, in order, as on ext4: all of them when any directory was synced, and those up to a file's
//     own last change when that file was. Syncing an overwrite persists no rename. A file that was
//     renamed and not synced before can have its new name and be empty.
//   - The size that ftruncate or fallocate gives a new file before any write or sync, as names are.
//   - Everything, after sync(2) or syncfs(2).
//   - Of the very last write, perhaps the first sectors. The seed of the test decides, see DIST_SEED.
//
// The test's log says what was lost, and so does [Disk.Lost]. A node that was killed before
// loses what it had not synced, too.
//
// This takes Linux with FUSE, and user namespaces or root. dist prepares the nodes of a test for it
// only if distgen has seen the call.
func (n *Node) PowerOff(ctx context.Context) error {
	n.held.T().Helper()
	return n.apply(ctx, fault.PowerOff, fault.Args{})
}

// A Disk is the disk that a node has its directory on, [Node.Dir], or a part of what is on it. Its
// faults last until [Disk.Heal], through restarts, or until the test ends.
//
//	n.Disk().Full()
//	n.Disk().Files("wal").Syncs().Fail(syscall.EIO)
//
// A program may end because its disk fails or is full. That does not fail the test: [Node.Wait]
// waits for it, and [Node.Restart] starts the node again.
//
// As with other faults of a [Node], an error also fails the test. What is needed is what
// [Node.PowerOff] needs.
type Disk struct {
	n        *Node
	selected fault.Args
}

// Disk returns the node's disk.
func (n *Node) Disk() *Disk { return &Disk{n: n} }

// Files selects files by a pattern as of [path.Match], relative to the node's directory, with what
// is in directories that match. A pattern without a slash selects names in all directories.
// Symbolic links are not followed, and a second call replaces the pattern.
// A trailing slash is ignored, and the pattern may start with "./" or with [Node.Dir].
//
// If the pattern of a fault matches no file at any time of the test, on any node that it is used on,
// the test fails at its end.
func (d *Disk) Files(pattern string) *Disk {
	c := *d
	c.selected.Files = pattern
	return &c
}

// Reads selects reading the contents of files. With [Disk.Fail], even data that the kernel has
// cached cannot be read; a page of a mapped file that has to be read raises SIGBUS.
func (d *Disk) Reads() *Disk {
	c := *d
	c.selected.Reads = true
	return &c
}

// Writes selects what changes something: writing, creating, renaming and the like. Syncs are
// not among it.
func (d *Disk) Writes() *Disk {
	c := *d
	c.selected.Writes = true
	return &c
}

// Syncs selects fsync and its like.
func (d *Disk) Syncs() *Disk {
	c := *d
	c.selected.Syncs = true
	return &c
}

// Full leaves no room on the disk: what needs more fails with ENOSPC. That includes appending and
// writing into a hole, unless fallocate has reserved the space. Files can be overwritten and removed.
func (d *Disk) Full() error {
	d.n.held.T().Helper()
	return d.n.apply(context.Background(), fault.DiskFull, d.selected)
}

// Fail has writes and syncs fail with an error such as syscall.EIO, or else what is
// selected. Nothing is written then.
//
// After a sync that has failed, what it should have written is lost, although a later one succeeds:
// Linux takes the pages for written. PowerOff shows that.
func (d *Disk) Fail(errno syscall.Errno) error {
	d.n.held.T().Helper()
	args := d.selected
	args.Errno = errno
	return d.n.apply(context.Background(), fault.DiskFail, args)
}

// Slow has each read, write and sync take longer, or only those that are selected. What the kernel
// has in memory is read as fast as ever. A node that waits for its disk can still be killed.
func (d *Disk) Slow(delay time.Duration) error {
	d.n.held.T().Helper()
	args := d.selected
	args.Delay = delay
	return d.n.apply(context.Background(), fault.DiskSlow, args)
}

// Reorder lets power failures keep some of what was not synced, as ext4 may have written it
// meanwhile: a prefix of the changes of names and sizes, a prefix of each file's appends, and any of
// its overwritten blocks. The seed of the test chooses. One failure in three keeps all names and no
// unsynced data, which loses a file that was replaced before its successor was synced.
//
// Reorder lasts until [Disk.Heal], and takes no selection. [Lost] says what was kept.
func (d *Disk) Reorder() error {
	d.n.held.T().Helper()
	return d.n.apply(context.Background(), fault.DiskReorder, d.selected)
}

// At selects the moment just before the k-th of the selected file operations, counted from 1 and
// from the call of the Trigger's method:
//
//	n.Disk().Files("*.snap").Syncs().At(2).PowerOff()
//	… // make the node take snapshots
//	n.Wait(ctx)
//	n.Restart(ctx)
//
// Unless [Disk.Reads], [Disk.Writes] or [Disk.Syncs] say otherwise, writes and syncs count, of all
// the node's threads and processes. A write with O_SYNC is one of each. A store to a mapped page is
// no operation; its msync is.
func (d *Disk) At(k int) *Trigger {
	t := &Trigger{n: d.n, op: fault.Op{Nodes: []string{d.n.Name()}, Args: d.selected}}
	t.op.Args.At = int64(k)
	t.arming = private.Get(d.n).Announce(t.op)
	return t
}

// A Trigger crashes a node at a file operation, once. That operation and all later ones have no
// effect, and the node sees no result of them. The crash does not fail the test.
//
// Its methods return when it is armed. [Node.Wait] waits for the crash, and the test's log then names
// the operation. A trigger stays armed through restarts, and can be armed while the node is down. If
// it fires before the node is ready, [Node.Restart] returns a *[LostError] and does not fail the test.
//
// A trigger that has not fired when the test ends fails it, unless [Disk.Heal] or [Node.Replace] has
// disarmed it. A test that calls [Disk.At] also fails if none of its triggers ever fires.
type Trigger struct {
	n      *Node
	op     fault.Op // without its kind
	arming func()
	id     atomic.Int64 // of the op that has armed it last
}

// Kill arms the trigger to end the node as [Node.Kill] does. All that was written stays, also by
// stores to mapped pages.
func (t *Trigger) Kill() error {
	t.n.held.T().Helper()
	return t.arm(fault.KillAt)
}

// PowerOff arms the trigger to end the node as [Node.PowerOff] does.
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

// Fired reports whether the trigger has crashed the node since it was last armed. A client may notice
// the crash a moment earlier, so ask after [Disk.Heal] or [Node.Wait].
func (t *Trigger) Fired() bool {
	t.n.held.T().Helper()
	_, fired := private.Get(t.n).Progress(int(t.id.Load()))
	return fired
}

// Heal ends all faults of the node's disk, whatever is selected. Delayed operations go on at once,
// and triggers that have not fired are disarmed.
func (d *Disk) Heal() error {
	d.n.held.T().Helper()
	return d.n.apply(context.Background(), fault.DiskHeal, fault.Args{})
}

// Lost is what a power failure has undone. String has it in a line.
type Lost = volume.Lost

// Lost returns what the last [Node.PowerOff] or [Trigger.PowerOff] has undone. The zero Lost is nothing:
// a test that always gets that has taken the power at moments when everything was synced.
func (d *Disk) Lost() Lost {
	d.n.held.T().Helper()
	private.Get(d.n).Settle()
	return d.n.node.Lost()
}
