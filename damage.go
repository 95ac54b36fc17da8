package dist

import (
	"context"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/private"
)

// FlipBits flips n distinct bits, from 1 to 2²⁰, in one of the selected files, to simulate bit rot.
// The node must be down.
//
//	n.Kill()
//	n.Disk().Files("*.blk").FlipBits(1)
//	err := n.Restart(ctx) // may refuse
//
// The test's seed (DIST_SEED) determines the file and the bits, which are logged. FlipBits skips
// holes and preallocated space (whole 4 KiB blocks of zeros), symbolic links, and files with a hard
// link outside [Node.Dir]. If no file qualifies, the test fails.
//
// From then until [Node.Replace], the node may refuse to start or exit at any time without failing
// the test; [Node.Restart] returns the error. The test should check that the node never returns a
// wrong answer.
//
// Damage does not need FUSE, but the node must be a local process on Linux or macOS.
func (d *Disk) FlipBits(n int) error {
	d.n.held.T().Helper()
	args := d.selected
	args.Bits = int64(n)
	return d.n.apply(context.Background(), fault.FlipBits, args)
}

// Truncate removes the last n bytes of data, and any preallocated space after them, from one of the
// selected files. A shorter file becomes empty.
//
// Numbered files with the same directory and extension are treated as log segments, and only the
// last one with data is truncated. Otherwise the seed chooses the file. The other rules of
// [Disk.FlipBits] apply.
func (d *Disk) Truncate(n int64) error {
	d.n.held.T().Helper()
	args := d.selected
	args.Bytes = n
	return d.n.apply(context.Background(), fault.Truncate, args)
}

// Offset selects where a file is damaged, in bytes from its start. [Disk.FlipBits] flips bits in
// that byte and as many following bytes as needed. [Disk.Truncate] counts back from the offset
// instead of the end:
//
//	n.Disk().Files("db").Offset(17).FlipBits(8)   // inverts byte 17
//	n.Disk().Files("db").Offset(4096).Truncate(0) // leaves 4096 bytes
//
// Files that are too short are skipped. Other disk faults reject an offset.
func (d *Disk) Offset(offset int64) *Disk {
	c := *d
	c.selected.Offset = &offset
	return &c
}

// Replace simulates replacing the machine: it starts the node with the same name and addresses and
// an empty directory. A running or paused node is killed first. A program's "files", "copy" and
// "init" are applied again; after [Node.RestartAs], those of the current program. Replace waits as
// [Node.Restart] does.
//
// Disk faults and damage are cleared, so a node that does not start fails the test; see [Node.Try].
// As with a restart, the log continues, and network and clock faults stay active.
func (n *Node) Replace(ctx context.Context) error {
	n.held.T().Helper()
	if private.Get(n).HasFaults(fault.Disk, n.place) {
		if err := n.Disk().Heal(); err != nil {
			return err
		}
	}
	return n.apply(ctx, fault.Replace, fault.Args{})
}
