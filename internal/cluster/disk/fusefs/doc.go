// Package fusefs is the file system behind the disks of nodes. It runs in a process of the test binary, which links it
// through package [github.com/distkit/dist/disk].
//
// A [Disk] is a directory that one node accesses through a FUSE file system. The directory always holds the current
// state. The Disk also keeps the undo information needed to roll back to what a real disk would hold after a power
// failure.
//
// # What is durable
//
//   - A file's data, once the file is synced by fsync or fdatasync. Until then the file keeps its
//     old contents and size, and a new file is empty. A write with O_SYNC or O_DSYNC, and msync,
//     sync only the 4 KiB blocks that they touch.
//   - Names, modes, owners and extended attributes, in order, as in ext4's journal. Syncing a
//     directory commits all such changes, and syncing a file commits them only up to the file's
//     own last change (journal_linux.go). A power failure undoes the rest, newest first.
//   - The size that ftruncate or fallocate gives a new file before any write or sync, like a name.
//   - Everything, after sync(2) or syncfs(2).
//   - Possibly the first sectors (512 bytes each) of the last write, if it was not synced. A seed
//     chooses how many.
//   - Not the data of a failed sync: it is lost even if the next sync succeeds, because Linux
//     marks the pages clean.
//
// Neither elapsed time nor the amount of unsynced data makes anything durable. Changes made to the directory from
// outside the node count as synced. File locks are taken on the files of the underlying directory (locks_linux.go).
//
// A fault can make a power failure keep some unsynced changes (reorder_linux.go), or kill the node at a file
// operation (trigger_linux.go).
//
// For explore.Crashes, the Disk can record the node's file operations (record_linux.go).
//
// A sync does not flush anything to the machine's real disk, so it takes microseconds.
package fusefs
