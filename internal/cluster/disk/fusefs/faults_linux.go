package fusefs

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/sys/procfs"
)

// A faultSet holds the faults that are active between two calls to SetFaults.
type faultSet struct {
	all      []volume.Fault
	replaced chan struct{} // closed by the next call to SetFaults
}

func (s *faultSet) list() []volume.Fault {
	if s == nil {
		return nil
	}
	return s.all
}

// SetFaults replaces the disk's active faults. The new delays also apply to operations that are
// already waiting.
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

// counter returns the hit counter of a fault.
func (d *Disk) counter(id int) *atomic.Int64 {
	c, _ := d.hits.LoadOrStore(id, new(atomic.Int64))
	return c.(*atomic.Int64)
}

// A request describes one file operation, for matching against faults.
type request struct {
	op        volume.Op
	header    *fuse.InHeader
	cancel    <-chan struct{}
	room      bool     // the operation needs disk space
	writeback bool     // the operation writes back mapped pages, so no signal interrupts it
	written   span     // the range written, if the operation writes data
	targets   []entry  // each is a name in dir or, without a name, dir itself, which may then be a file
	names     []string // the targets' paths, computed on first use
	point     string   // see connection.pass; set only for triggers
}

// selects reports whether a fault applies to a request.
func (d *Disk) selects(f volume.Fault, r *request) bool {
	if !f.Covers(r.op, r.point) {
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

// inject applies the active faults to a request: it delays the request, and returns the error that
// the request must fail with.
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
	if s := c.saboteur.Load(); s != nil && err == nil && r.op != volume.Read {
		return s.decide(d, &r)
	}
	return err
}

// killedPause is the maximum time until a delayed request notices that its caller was killed.
const killedPause = 5 * time.Millisecond

// errKilled is the error for a request that has not begun, and whose caller was killed.
const errKilled = unix.EINTR

// wait delays a request for as long as the active faults specify. It returns false if the caller
// was killed, because a killed process cannot exit until it gets its reply. Other signals also
// interrupt a request, and the kernel reports only the first interruption.
func (c *connection) wait(r *request) bool {
	begin, cancel, interrupted := time.Now(), r.cancel, false
	for {
		exiting := c.exiting.Load()
		if !r.writeback && (interrupted || exiting) && killed(r.header.Pid) {
			return false
		}
		// An exiting process waits until its mapped pages are written, which it would not do on a real
		// disk. So do not delay it.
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

// killed reports whether a thread has exited or is about to.
func killed(tid uint32) bool {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", tid))
	if err != nil {
		return !errors.Is(err, unix.EMFILE)
	}
	if !bytes.Contains(status, []byte("\nVmSize:")) { // the thread is releasing its memory, or has released it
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
