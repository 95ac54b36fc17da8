//go:build linux && (amd64 || arm64)

package memfs

import (
	"cmp"
	"slices"
	"syscall"

	"github.com/distkit/dist/internal/cluster/disk/diskproto"
	"github.com/distkit/dist/internal/cluster/disk/durable"
)

// This file makes changes durable, and undoes the others in a power failure.

// A change is an entry of the journal.
type change struct {
	what     func() string // "create a"; called after all later changes have been undone
	undo     func()
	involved []*Inode // the first is not nil
	joined   bool     // it is atomic with the previous entry
	at       durable.Tick
}

// journal records a change that has been made.
func (c *Caller) journal(entry change) {
	entry.involved = slices.DeleteFunc(entry.involved, func(n *Inode) bool { return n == nil })
	if !c.owns(entry.involved[0]) {
		for _, n := range entry.involved {
			if n.disk != nil {
				n.disk.changedOutside(n)
			}
		}
		return
	}
	d := c.Disk
	if !entry.joined {
		d.tick++
	}
	entry.at = d.tick
	for _, n := range entry.involved {
		n.changed = d.tick
	}
	d.journal = append(d.journal, entry)
}

// changedOutside makes an inode durable, with all that it depends on, because a process other than the node is changing it.
func (d *Disk) changedOutside(n *Inode) {
	if n.data.ChangedOutside(medium{n}) {
		d.kept = append(d.kept, "data of "+n.pathFrom(d.root))
	}
	for _, c := range d.journal {
		if c.at <= n.changed {
			d.kept = append(d.kept, c.what())
		}
	}
	d.commitThrough(n.changed)
}

func (d *Disk) commitThrough(tick durable.Tick) {
	d.durable = max(d.durable, tick)
	for ; len(d.journal) > 0 && d.journal[0].at <= tick; d.journal = d.journal[1:] {
		for _, n := range d.journal[0].involved {
			if n.Links() == 0 && n.changed <= tick { // no power failure can bring it back
				n.data.Gone = true
				n.data.Clean(medium{n})
			}
		}
	}
}

func (d *Disk) sync(n *Inode, s durable.Span, dataOnly bool) {
	n.data.Sync(medium{n}, s)
	switch {
	case n.IsDir():
		d.commitThrough(d.tick)
	case dataOnly:
		d.commitThrough(n.data.Layout)
	default:
		d.commitThrough(max(n.data.Layout, n.changed))
	}
}

// SyncDisk is syncfs(2).
func (c *Caller) SyncDisk() syscall.Errno {
	d := c.Disk
	if d == nil {
		return 0
	}
	for _, m := range c.Memory.mappings {
		if m.stores {
			m.file.Inode.writeBack(durable.WholeFile)
		}
	}
	r := request{op: diskproto.Sync, verb: syncDisk}
	for _, n := range d.unsynced {
		r.names = append(r.names, n.pathFrom(d.root))
	}
	errno := d.admit(c, r)
	for _, n := range slices.Clone(d.unsynced) {
		one := request{op: diskproto.Sync, names: []string{n.pathFrom(d.root)}}
		if errno == 0 {
			n.data.Sync(medium{n}, durable.WholeFile)
		} else if errno != errKilled && slices.ContainsFunc(d.faults, func(f diskproto.Fault) bool { return f.Errno != 0 && d.selects(f, one) }) {
			n.data.FailSync(medium{n}, durable.WholeFile)
		}
	}
	if errno == 0 {
		d.commitThrough(d.tick)
	}
	return errno
}

// abandon treats the current state as durable.
func (d *Disk) abandon() {
	for _, n := range slices.Clone(d.unsynced) {
		n.data.Clean(medium{n})
	}
	d.commitThrough(d.tick)
	d.kept = nil
}

// powerOff rolls the disk back. The node's process is gone.
func (d *Disk) powerOff(seed uint64) diskproto.Lost {
	lost, last := diskproto.Lost{Kept: d.kept}, d.last
	var order *durable.Reordering
	if slices.ContainsFunc(d.faults, func(f diskproto.Fault) bool { return f.Reorder }) {
		order, last = d.newReordering(seed), lastWrite{}
	}
	d.undoNames(order, &lost)
	var resized, survived []string
	for _, n := range d.unsynced {
		name := n.pathFrom(d.root)
		size := n.size
		var torn durable.Span
		if name == "" {
			continue
		}
		if order != nil {
			if kept, _ := n.data.KeepSome(medium{n}, name, order); kept != "" {
				survived = append(survived, kept)
			}
		} else if last.inode == n {
			torn = last.Tear(seed)
		}
		tornBytes := n.data.TornBytes(last.Span, torn)
		if bytes, _ := n.data.Revert(medium{n}, torn); bytes > 0 {
			lost.Files = append(lost.Files, diskproto.LostFile{Name: name, Bytes: bytes, Torn: tornBytes})
		} else if n.size != size {
			resized = append(resized, "size of "+name)
		}
	}
	d.abandon()
	slices.SortFunc(lost.Files, func(a, b diskproto.LostFile) int { return cmp.Compare(a.Name, b.Name) })
	lost.Names = append(lost.Names, slices.Sorted(slices.Values(resized))...)
	lost.Survived = append(lost.Survived, slices.Sorted(slices.Values(survived))...)
	for _, f := range d.faults {
		if f.Reorder && len(lost.Files)+len(lost.Names)+len(lost.Survived) > 0 {
			d.hits[f.ID]++
		}
	}
	if d.LostPower != nil {
		d.LostPower()
	}
	return lost
}

func (d *Disk) newReordering(seed uint64) *durable.Reordering {
	var names []durable.Tick
	for _, c := range d.journal {
		names = append(names, c.at)
	}
	var files []*durable.File
	for _, n := range d.unsynced {
		files = append(files, &n.data)
	}
	return durable.NewReordering(seed, d.durable, names, files)
}

// undoNames empties the journal. It undoes all entries, or those from the cut of a reordering on.
func (d *Disk) undoNames(order *durable.Reordering, lost *diskproto.Lost) {
	for _, c := range slices.Backward(d.journal) {
		if order != nil && c.at < order.Cut {
			lost.Survived = append(lost.Survived, c.what())
			continue
		}
		lost.Names = append(lost.Names, c.what())
		c.undo()
	}
	slices.Reverse(lost.Names)
	slices.Reverse(lost.Survived)
	d.journal = nil
}
