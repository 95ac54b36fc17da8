package disk

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/distkit/dist/runtime/volume"
)

// SetFaults has the disk have these faults and no others.
func (d *Disk) SetFaults(faults []volume.Fault) {
	before := d.faults.Load()
	for _, f := range faults {
		if before == nil || !slices.Contains(*before, f) {
			d.hits.Delete(f.ID) // an earlier test may have used the ID
		}
	}
	if len(faults) == 0 {
		d.faults.Store(nil)
		return
	}
	d.faults.Store(&faults)
}

// counter returns the hits of a fault.
func (d *Disk) counter(id int) *atomic.Int64 {
	c, _ := d.hits.LoadOrStore(id, new(atomic.Int64))
	return c.(*atomic.Int64)
}

// A request is what the disk is asked for.
type request struct {
	op     volume.Op
	header *fuse.InHeader
	cancel <-chan struct{}
	room   bool          // it needs room on the disk
	name   func() string // of the file
}

// fault has a request take longer, and returns the error that it is to fail with.
func (d *Disk) fault(r request) error {
	all := d.faults.Load()
	if all == nil {
		return nil
	}
	var (
		name  string
		delay time.Duration
		err   error
	)
	for _, f := range *all {
		if f.Ops != 0 && f.Ops&r.op == 0 {
			continue
		}
		if f.Files != "" && name == "" {
			name = r.name()
		}
		if !f.Matches(name) {
			continue
		}
		delay = max(delay, f.Delay)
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
	if delay > 0 && !wait(r, delay) {
		return errKilled
	}
	return err
}

// killedPause is how long it takes at most until a delay notices that nobody waits for it.
const killedPause = 5 * time.Millisecond

// errKilled is of a request that nobody waits for any more, and that has not begun.
const errKilled = unix.EINTR

// wait waits, but not for a process that has been killed, of which it returns false: it cannot end
// before it has its answer. Other signals also interrupt a request, and the kernel says so only
// once.
func wait(r request, delay time.Duration) bool {
	over := time.NewTimer(delay)
	defer over.Stop()
	select {
	case <-over.C:
		return true
	case <-r.cancel:
	}
	look := time.NewTicker(killedPause)
	defer look.Stop()
	for !killed(r.header.Pid) {
		select {
		case <-over.C:
			return true
		case <-look.C:
		}
	}
	return false
}

// killed reports whether a thread has ended or is about to.
func killed(tid uint32) bool {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", tid))
	if err != nil {
		return true
	}
	for line := range bytes.Lines(status) {
		name, value, _ := bytes.Cut(line, []byte(":"))
		switch string(name) {
		case "State":
			if bytes.ContainsAny(value, "ZX") {
				return true
			}
		case "SigPnd", "ShdPnd":
			set, _ := strconv.ParseUint(string(bytes.TrimSpace(value)), 16, 64)
			if set&(1<<(unix.SIGKILL-1)) != 0 {
				return true
			}
		}
	}
	return false
}
