package dist

import (
	"context"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/private"
)

// FlipBits inverts n distinct bits, from 1 to 2²⁰, in one of the selected files, as bit rot does.
// The node must be down.
//
//	n.Kill()
//	n.Disk().Files("*.blk").FlipBits(1)
//	err := n.Restart(ctx) // may refuse
//
// The seed of the test chooses the file and the bits (see DIST_SEED), and the test's log names them.
// Holes and preallocated space, that is whole blocks of 4 KiB of zeros, are left out. So are symbolic
// links, and files with a hard link outside [Node.Dir]. If no file is left, the test fails.
//
// From then on, until [Node.Replace], the node may refuse to start or exit at any time: [Node.Restart]
// returns its error, and neither fails the test. What remains to be checked is that the node never
// answers wrongly.
//
// Damage needs no FUSE, but a node that is a process of this machine, on Linux or macOS.
func (d *Disk) FlipBits(n int) error {
	d.n.held.T().Helper()
	args := d.selected
	args.Bits = int64(n)
	return d.n.apply(context.Background(), fault.FlipBits, args)
}

// Truncate removes the last n bytes of data from one of the selected files, along with the preallocated
// space after them. A shorter file becomes empty.
//
// Numbered files with the same directory and extension are taken for the segments of a log, of which
// only the last one with data is truncated. Otherwise the seed chooses the file. All else is as for
// [Disk.FlipBits].
func (d *Disk) Truncate(n int64) error {
	d.n.held.T().Helper()
	args := d.selected
	args.Bytes = n
	return d.n.apply(context.Background(), fault.Truncate, args)
}

// Offset selects where a file is damaged, in bytes from its start. [Disk.FlipBits] flips bits of the byte
// there, or of as many bytes as n bits need. [Disk.Truncate] counts back from there instead of from the end:
//
//	n.Disk().Files("db").Offset(17).FlipBits(8)   // inverts byte 17
//	n.Disk().Files("db").Offset(4096).Truncate(0) // leaves 4096 bytes
//
// Files that are too short are left out. Other faults of a disk refuse an offset.
func (d *Disk) Offset(offset int64) *Disk {
	c := *d
	c.selected.Offset = &offset
	return &c
}

// Replace puts a new machine in the node's place: the same name and addresses, and an empty
// directory. A node that is running or paused is killed first. A program gets its "files", "copy" and
// "init" again; after [Node.RestartAs], those of the program that it runs now. Replace returns when
// [Node.Restart] would.
//
// The new disk has no faults, as after [Disk.Heal], and no damage, so a node that does not start fails
// the test: see [Node.Try]. As through a restart, the log goes on, and faults of links and clock last.
func (n *Node) Replace(ctx context.Context) error {
	n.held.T().Helper()
	if private.Get(n).HasFaults(fault.Disk, n.place) {
		if err := n.Disk().Heal(); err != nil {
			return err
		}
	}
	return n.apply(ctx, fault.Replace, fault.Args{})
}
