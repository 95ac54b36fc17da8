//go:build linux && (amd64 || arm64)

package memfs

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/distkit/dist/internal/cluster/disk/diskproto"
	"github.com/distkit/dist/internal/cluster/disk/durable"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// A Disk is the directory of a node. It follows the rules of package github.com/distkit/dist/internal/cluster/disk/fusefs.
type Disk struct {
	// LostPower, if not nil, is called after each power failure.
	LostPower func()

	fs       *FS
	name     string // of its node
	dir      string
	root     *Inode // nil until the directory exists
	random   *rand.Rand
	syncTime time.Duration // the least that a sync takes

	journal  []change     // the changes of names that are not durable yet, in order
	tick     durable.Tick // of the last entry
	durable  durable.Tick // the journal is committed through this one
	unsynced []*Inode
	saved    map[durable.Slot]*[pageSize]byte
	slots    durable.Slot
	last     lastWrite
	kept     []string // for the next Lost.Kept

	faults   []diskproto.Fault
	replaced sched.Signal // when faults is
	memo     point.Memo
	hits     map[int]int64
	crashes  []diskproto.Crash // since the last request
	points   map[string]bool   // since they were last asked for
	seen     map[string]bool   // all paths that have existed
}

// NewDisk returns the disk of a node, for an absolute path.
func (fs *FS) NewDisk(node, dir string) *Disk {
	random := fs.queue.Stream("disk of " + node)
	return &Disk{
		fs: fs, name: node, dir: dir, random: random, syncTime: sched.Magnitude(random, 100*time.Microsecond, 2500*time.Microsecond),
		tick: 1, saved: make(map[durable.Slot]*[pageSize]byte), hits: make(map[int]int64), points: make(map[string]bool), seen: make(map[string]bool),
	}
}

// Mount makes the disk cover the directory that is at its path now. The test may have replaced the previous one.
func (d *Disk) Mount() {
	if root, errno := d.fs.Lookup(d.fs.Root, d.dir, true); errno == 0 && root != d.root {
		d.abandon()
		d.root = root
		d.adopt(root)
	}
}

// Remount is Mount for a new process. Like a real disk, it forgets the past of the files that are entirely durable.
func (d *Disk) Remount() {
	d.Mount()
	if d.root != nil {
		d.forget(d.root)
	}
}

func (d *Disk) forget(n *Inode) {
	if n.changed <= d.durable && !slices.Contains(d.unsynced, n) {
		n.data = durable.File{}
	}
	for _, name := range slices.Sorted(maps.Keys(n.entries)) {
		d.forget(n.entries[name])
	}
}

// adopt puts a tree that has just got a name on the disk.
func (d *Disk) adopt(n *Inode) {
	if n.disk != d {
		if n.disk != nil { // the test has moved it from another node
			n.disk.changedOutside(n)
		}
		n.disk = d
		n.changed = 0
		n.data = durable.File{}
	}
	for _, l := range n.links {
		if name := l.pathFrom(d.root); name != "" {
			d.seen[name] = true
		}
	}
	if n.IsDir() {
		for _, name := range n.Names() {
			d.adopt(n.Child(name))
		}
	}
}

// Answer executes a request of the node's volume.Volume.
func (d *Disk) Answer(r diskproto.Request) (a diskproto.Reply) {
	d.Mount()
	switch r.Op {
	case diskproto.OpPowerOff:
		a.Lost = d.powerOff(r.Seed)
	case diskproto.OpFaults:
		d.setFaults(r.Faults)
	case diskproto.OpHits:
		a.Hits = d.hits[r.Fault]
	case diskproto.OpMatch:
		a.Matched, a.Names = diskproto.MatchAny(r.Pattern, slices.Collect(maps.Keys(d.seen)))
	case diskproto.OpPoints:
		a.Names = slices.Sorted(maps.Keys(d.points))
		clear(d.points)
	case diskproto.OpClose:
		d.abandon()
	}
	a.Crashes, d.crashes = d.crashes, nil
	return a
}

// A medium implements durable.Medium. Nothing in memory can fail, so callers ignore the errors of durable.File.
type medium struct{ *Inode }

func (m medium) Size() int64                           { return m.size }
func (m medium) Read(b []byte, off int64) (int, error) { return m.read(b, off), nil }
func (m medium) Reservation() durable.Spans            { return m.reserved }
func (m medium) Reserve(s durable.Spans)               { m.reserved = s }
func (m medium) Release(s durable.Slot)                { delete(m.disk.saved, s) }
func (m medium) Now() durable.Tick                     { return m.disk.tick }

func (m medium) Write(b []byte, off int64) error {
	m.write(b, off)
	return nil
}

func (m medium) Truncate(size int64) error {
	m.truncate(size)
	return nil
}

func (m medium) Allocate(mode uint32, s durable.Span) error {
	m.allocate(mode, s)
	return nil
}

func (m medium) Save(b *[pageSize]byte) (durable.Slot, error) {
	if *b == [pageSize]byte{} {
		return 0, nil
	}
	m.disk.slots++
	m.disk.saved[m.disk.slots] = new(*b)
	return m.disk.slots, nil
}

func (m medium) Load(s durable.Slot, b *[pageSize]byte) error {
	clear(b[:])
	if s != 0 {
		*b = *m.disk.saved[s]
	}
	return nil
}

func (m medium) NewEntry() durable.Tick {
	m.disk.tick++
	return m.disk.tick
}

func (m medium) SetUnsynced(unsynced bool) {
	if d := m.disk; unsynced {
		d.unsynced = append(d.unsynced, m.Inode)
	} else if i := slices.Index(d.unsynced, m.Inode); i >= 0 {
		d.unsynced = slices.Delete(d.unsynced, i, i+1)
	}
}

// A lastWrite is the most recent write, which a power failure may tear.
type lastWrite struct {
	inode *Inode // nil if there is none, or if it was synced
	durable.Span
}

func (m medium) Wrote(s durable.Span) {
	if m.disk.last.inode == m.Inode {
		s = m.disk.last.Then(s)
	}
	m.disk.last = lastWrite{m.Inode, s}
}

func (m medium) Complete() {
	if m.disk.last.inode == m.Inode {
		m.disk.last = lastWrite{}
	}
}
