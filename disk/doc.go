// Package disk serves the disks of nodes that can lose their power. The bootstrap that distgen
// writes imports it for tests that call [github.com/distkit/dist.Node.PowerOff] or
// [github.com/distkit/dist.Node.Disk]. There is nothing in it to call.
//
// A [Disk] is a directory, behind a file system (FUSE) through which one node sees it. The
// directory always has the current state. Beside it the Disk keeps what it needs to go back to
// what a real disk would have after a power failure.
//
// # What is durable
//
//   - Data of a file: when that file was synced, by fsync or fdatasync. Until then the file has its
//     old bytes and its old size; a new one is empty. A write with O_SYNC or O_DSYNC, and msync, sync
//     only the blocks of 4 KiB that they touch.
//   - Names, modes, owners and extended attributes: in order, as in the journal of ext4. The sync of a
//     directory commits all of them, and that of a file only those up to its own last change
//     (journal_linux.go). A power failure undoes the rest, the newest first.
//   - The size that ftruncate or fallocate gives a new file before any write or sync, as names do.
//   - Everything, after sync(2) or syncfs(2).
//   - Of the very last write, if it was not synced, whole sectors of 512 bytes from its beginning
//     may be there. A seed chooses how many.
//   - After a sync that has failed, what was to be synced is lost, even if the next sync succeeds.
//     Linux does so: it takes the pages for written.
//
// Neither time nor the amount of unsynced data makes anything durable. What is changed in the directory
// from outside counts as synced. File locks are taken in the directory (locks_linux.go).
//
// A fault can have a power failure keep some of the rest (reorder_linux.go), or kill the node at a
// file operation (trigger_linux.go).
//
// For explore.Crashes, the node can have its file operations recorded (record_linux.go).
//
// Nothing is written through to the machine's own disk for a sync, so syncs take microseconds.
package disk
