package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/distkit/dist/runtime/volume"
)

// powerOff is no Action, but refused in the same words.
const (
	powerOff Action = "take the power of"
	failDisk Action = "make the disk fail of"
)

// insertDisk makes the node's disk ready for a process. acting is held.
func (n *node) insertDisk() error {
	if n.disk == nil {
		return nil
	}
	if err := os.MkdirAll(n.dir, 0o700); err != nil {
		return prepareError("create the directory of "+n.name, n.dir, err)
	}
	// What the last process had in memory is to arrive before the next one looks. One that could
	// not be killed may have the disk for longer, which is no reason to have no node.
	n.disk.Await()
	return nil
}

// removeDisk ends the node's disk, whose directory stays.
func (n *node) removeDisk() {
	if n.disk != nil {
		n.disk.Close()
	}
}

// diskLost returns why the server of the node's disk has died; nil if it has not.
func (n *node) diskLost() (err error) {
	if n.disk != nil {
		_, err = n.disk.Hits(0) // any request finds out
	}
	return err
}

// hasDisk says why the node's disk cannot fail; nil if it can.
func (n *node) hasDisk() error {
	switch {
	case n.disk != nil:
		return nil
	case n.c.place.disks != nil:
		return n.c.place.disks
	}
	return ErrNoDisks
}

// ErrNoDisks is of a cluster whose nodes were started without disks of their own.
var ErrNoDisks = errors.New("the nodes were started without disks of their own")

// PowerOff ends a node as a power failure does: what it had written and not synced is gone. What
// was lost is the result. Where a disk could have one thing or another, the seed chooses.
func (l *Hold) PowerOff(ctx context.Context, node int, seed uint64) (volume.Lost, error) {
	_, release, err := l.alone(ctx, node, powerOff)
	if err != nil {
		return volume.Lost{}, err
	}
	defer release()
	n := l.nodes[node]
	n.acting.Lock()
	defer n.acting.Unlock()
	if err := n.hasDisk(); err != nil {
		return volume.Lost{}, err
	}
	n.touched = true
	if err := n.killLocked("powered off by the test"); err != nil {
		return volume.Lost{}, err
	}
	n.lives.Ended() // its daemons have not leaked
	lost, err := n.disk.PowerOff(seed)
	if err != nil {
		err = fmt.Errorf("undo what %s had not synced: %w", n.name, err)
	}
	return lost, err
}

// SetDiskFaults has the disk of a node have these faults and no others.
func (l *Hold) SetDiskFaults(node int, faults []volume.Fault) error {
	_, release, err := l.alone(context.Background(), node, failDisk)
	if err != nil {
		return err
	}
	defer release()
	n := l.nodes[node]
	if err := n.hasDisk(); err != nil {
		return err
	}
	return n.hurt.setFaults(n.disk, faults)
}

// askDisk calls ask with the disk of a node, and keeps the lease from ending meanwhile.
func (l *Hold) askDisk(node int, ask func(*volume.Volume) error) error {
	release, err := l.hold(node)
	if err != nil {
		return err
	}
	defer release()
	if err := l.nodes[node].hasDisk(); err != nil {
		return err
	}
	return ask(l.nodes[node].disk)
}

// CheckDisk returns why the disk of a node cannot have faults; nil if it can.
func (l *Hold) CheckDisk(node int) error {
	return l.askDisk(node, func(*volume.Volume) error { return nil })
}

// DiskHits returns how many file operations a fault of a node's disk has failed or delayed, by
// the fault's ID; -1 if that is not known.
func (l *Hold) DiskHits(node, id int) (hits int64) {
	err := l.askDisk(node, func(disk *volume.Volume) (err error) {
		hits, err = disk.Hits(id)
		return err
	})
	if err != nil {
		return unknownHits
	}
	return hits
}

// DiskMatch reports whether a pattern selects a file that a node's disk has or has had. If not, it
// returns some of the names that it has had. It fails if the node has no disk of its own.
func (l *Hold) DiskMatch(node int, pattern string) (ok bool, names []string, err error) {
	err = l.askDisk(node, func(disk *volume.Volume) (err error) {
		ok, names, err = disk.Match(pattern)
		return err
	})
	return ok, names, err
}
