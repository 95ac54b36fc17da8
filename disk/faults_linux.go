package disk

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/crash/point"
	"github.com/distkit/dist/internal/sys/procfs"
	"github.com/distkit/dist/runtime/volume"
)

// A faultSet is the faults between two calls of SetFaults.
type faultSet struct {
	all      []volume.Fault
	replaced chan struct{} // closed by the second
}

func (s *faultSet) list() []volume.Fault {
	if s == nil {
		return nil
	}
	return s.all
}

// SetFaults has the disk have these faults and no others. The new delays also apply to the
// operations that are waiting.
func (d *Disk) SetFaults(faults []volume.Fault) {
	d.triggers.mu.Lock()
	defer d.triggers.mu.Unlock()
	before := d.faults.Load().list()
	for _, f := range faults {
		if !slices.Contains(before, f) {
			d.hits.Delete(f.ID) // an earlier test may have used the ID
		}
	}
	var next *faultSet
	if len(faults) > 0 {
		next = &faultSet{faults, make(chan struct{})}
	}
	if old := d.faults.Swap(next); old != nil {
		close(old.replaced)
	}
}

// counter returns the hits of a fault.
func (d *Disk) counter(id int) *atomic.Int64 {
	c, _ := d.hits.LoadOrStore(id, new(atomic.Int64))
	return c.(*atomic.Int64)
}

// A request is what the disk is asked for.
type request struct {
	op        volume.Op
	header    *fuse.InHeader
	cancel    <-chan struct{}
	room      bool     // it needs room on the disk
	writeback bool     // of mapped pages, which no signal interrupts
	written   span     // if it writes data
	targets   []entry  // each a name in dir, or dir itself, which may be a file then
	names     []string // of the targets, once they were needed
	point     string   // see connection.pass; set only for triggers
}

// selects reports whether a fault applies to a request.
func (d *Disk) selects(f volume.Fault, r *request) bool {
	if f.Ops != 0 && f.Ops&r.op == 0 || f.Point != "" && !slices.Contains(strings.Split(f.Point, point.Or), r.point) {
		return false
	}
	if f.Files == "" {
		return true
	}
	i := slices.IndexFunc(d.namesOf(r), f.Matches)
	if i >= 0 {
		d.see(r.names[i])
	}
	return i >= 0
}

// namesOf returns the paths of the targets of a request.
func (d *Disk) namesOf(r *request) []string {
	if r.names == nil {
		for _, e := range r.targets {
			r.names = append(r.names, d.path(e.dir, e.name))
		}
	}
	return r.names
}

// inject has a request take longer, and returns the error that it is to fail with.
func (c *connection) inject(r request) (err error) {
	d, slow := c.d, false
	for _, f := range d.faults.Load().list() {
		if !d.selects(f, &r) {
			continue
		}
		slow = slow || f.Delay > 0
		switch {
		case err == nil && f.Errno != 0:
			err = f.Errno
		case err == nil && f.Full && r.room:
			err = unix.ENOSPC
		case f.Delay == 0:
			continue
		}
		d.counter(f.ID).Add(1)
	}
	if slow && !c.wait(&r) || !c.count(&r) {
		return errKilled
	}
	return err
}

// killedPause is how long it takes at most until a delay notices that nobody waits for it.
const killedPause = 5 * time.Millisecond

// errKilled is of a request that nobody waits for any more, and that has not begun.
const errKilled = unix.EINTR

// wait delays a request for as long as the current faults say. It returns false if the caller has
// been killed: that cannot exit before it has its answer. Other signals also interrupt a request,
// and the kernel says so only once.
func (c *connection) wait(r *request) bool {
	begin, cancel, interrupted := time.Now(), r.cancel, false
	for {
		exiting := c.exiting.Load()
		if !r.writeback && (interrupted || exiting) && killed(r.header.Pid) {
			return false
		}
		// An exiting process waits until its mapped pages are written, as it would not on a real disk.
		if exiting && r.op != volume.Sync {
			return true
		}
		faults, delay := c.d.faults.Load(), time.Duration(0)
		for _, f := range faults.list() {
			if f.Delay > delay && c.d.selects(f, r) {
				delay = f.Delay
			}
		}
		left := delay - time.Since(begin)
		if left <= 0 {
			return true
		}
		select {
		case <-faults.replaced:
		case <-cancel:
			cancel, interrupted = nil, true
		case <-time.After(min(left, killedPause)):
			if (r.writeback || left > killedPause) && c.pid != 0 && allKilled(c.pid) {
				c.exiting.Store(true)
			}
		}
	}
}

// allKilled reports whether all threads of a process have exited or are about to.
func allKilled(pid int) bool {
	return killed(uint32(pid)) && !slices.ContainsFunc(procfs.Threads(pid), func(tid int) bool { return !killed(uint32(tid)) })
}

// killed reports whether a thread has ended or is about to.
func killed(tid uint32) bool {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", tid))
	if err != nil {
		return !errors.Is(err, unix.EMFILE)
	}
	if !bytes.Contains(status, []byte("\nVmSize:")) { // it is releasing its memory, or has
		return true
	}
	for line := range bytes.Lines(status) {
		name, value, _ := bytes.Cut(line, []byte(":"))
		switch string(name) {
		case "SigPnd", "ShdPnd":
			set, _ := strconv.ParseUint(string(bytes.TrimSpace(value)), 16, 64)
			if set&(1<<(unix.SIGKILL-1)) != 0 {
				return true
			}
		}
	}
	return false
}
