//go:build linux && (amd64 || arm64)

package memfs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/disk/diskproto"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// This file delays and fails the file operations of a node, and crashes it at them.

// A request describes one file operation.
type request struct {
	op         diskproto.Op
	verb       string
	names      []string // below the disk's directory; "" for a removed file. A rename has two.
	offset     int64    // of a write
	needsSpace bool
	point      string // set only for triggers
}

const syncDisk = "sync the disk"

// String returns "sync wal/1", or "rename a to b".
func (r request) String() string {
	if r.verb == syncDisk {
		return r.verb
	}
	text := r.verb + " " + cmp.Or(strings.Join(r.names, " to "), "a removed file")
	if r.verb == "write" {
		text += fmt.Sprint(" at offset ", r.offset)
	}
	return text
}

// errKilled is the error of an operation at which a trigger has fired. No process sees it.
const errKilled = syscall.EINTR

func (d *Disk) setFaults(faults []diskproto.Fault) {
	for _, f := range faults {
		if !slices.Contains(d.faults, f) {
			delete(d.hits, f.ID)
		}
	}
	d.faults = append([]diskproto.Fault(nil), faults...)
	d.replaced.Broadcast()
}

// IsFull reports whether the caller finds no free space on the disk of an inode.
func (c *Caller) IsFull(n *Inode) bool {
	return c.owns(n) && slices.ContainsFunc(c.Disk.faults, func(f diskproto.Fault) bool { return f.Full && f.Files == "" })
}

func (d *Disk) selects(f diskproto.Fault, r request) bool {
	if covers := f.Covers(r.op, r.point); !covers || f.Files == "" {
		return covers
	}
	i := slices.IndexFunc(r.names, f.Matches)
	if i >= 0 {
		d.seen[r.names[i]] = true
	}
	return i >= 0
}

// hit counts the faults that affect an operation, and returns the error that it has to fail with.
func (d *Disk) hit(r request) (errno syscall.Errno) {
	for _, f := range d.faults {
		switch {
		case !d.selects(f, r):
			continue
		case errno == 0 && f.Errno != 0:
			errno = f.Errno
		case errno == 0 && f.Full && r.needsSpace:
			errno = syscall.ENOSPC
		case f.Delay == 0:
			continue
		}
		d.hits[f.ID]++
	}
	return errno
}

// admit is like hit, but also lets the time of the operation pass, and applies the triggers.
func (d *Disk) admit(c *Caller, r request) syscall.Errno {
	errno := d.hit(r)
	d.delay(r)
	if c.IsFenced && r.op != diskproto.Read { // not errKilled: a peer that uses its file would try again forever
		return syscall.EIO
	}
	if r.op != diskproto.Read {
		d.fs.queue.Record(d.name, r.verb, strings.Join(r.names, " to "), nil)
	}
	r.point = d.pass(c, r)
	if d.trigger(c, r) {
		return errKilled
	}
	return errno
}

// delay waits for the device, and then for as long as the active faults say. Other goroutines of the process run meanwhile, as
// their threads would.
func (d *Disk) delay(r request) {
	q := d.fs.queue
	done := q.Now()
	switch r.op {
	case diskproto.Sync:
		done += sched.Between(d.random, d.syncTime, 2*d.syncTime)
	case diskproto.Write:
		done += sched.Between(d.random, 10*time.Microsecond, 100*time.Microsecond)
	}
	for {
		var delay time.Duration
		for _, f := range d.faults {
			if f.Delay > delay && d.selects(f, r) {
				delay = f.Delay
			}
		}
		if q.Now() >= done+delay {
			return
		}
		q.Await(&d.replaced, done+delay)
	}
}

// pass returns the crash point before a request, or "", and records that the node has passed it.
func (d *Disk) pass(c *Caller, r request) string {
	if r.op == diskproto.Read || r.verb == syncDisk || slices.Contains(r.names, "") {
		return ""
	}
	verb, _, _ := strings.Cut(r.verb, " ")
	name := c.points.Name(verb, r.names[0], cmp.Or(r.names[1:]...))
	if d.fs.Code != nil {
		name += d.fs.Code()
	}
	if len(d.points) < point.Max {
		d.points[name] = true
	}
	return name
}

// trigger counts a request for each trigger that selects it, or fires one that has reached its count, and reports the latter.
func (d *Disk) trigger(c *Caller, r request) (fired bool) {
	var counting []int
	for _, f := range d.faults {
		isElsewhere := f.Point != "" && !d.memo.Selects(f.Point, r.point) // selects would say so too, but slowly
		anywhere := f
		if anywhere.Point = ""; f.At == 0 || isElsewhere || !d.selects(anywhere, r) {
			continue
		}
		if d.hits[f.ID]+1 == f.At { // the operation does not happen, so no other trigger counts it
			d.hits[f.ID]++
			d.fire(c, f, r)
			return true
		}
		counting = append(counting, f.ID)
	}
	for _, id := range counting {
		d.hits[id]++
	}
	return false
}

func (d *Disk) fire(c *Caller, f diskproto.Fault, r request) {
	crash := diskproto.Crash{Fault: f.ID, PID: c.PID, Time: d.fs.queue.Epoch.Add(d.fs.queue.Now()), Before: r.String(), Point: r.point, PowerOff: f.PowerOff}
	last := d.last
	c.Kill()
	if f.PowerOff {
		d.last = last // the stores that the exit has written back come too late to be torn
		crash.Lost = d.powerOff(f.Seed)
	}
	d.crashes = append(d.crashes, crash)
}
