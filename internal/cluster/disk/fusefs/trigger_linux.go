package fusefs

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"sync"
	"time"
	"unsafe"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/sys/lineage"
)

// triggers is the state of the faults that crash a node at a file operation. Its lock puts the
// operations of all threads in one order, and keeps a trigger from firing after it was disarmed.
type triggers struct {
	mu     sync.Mutex
	fired  *firing          // the crash whose rollback is pending, or nil
	pieces map[uint32]piece // by thread: its last write, if the kernel may have split it
}

// A firing is a crash, with the parameters of its rollback.
type firing struct {
	volume.Crash
	trigger volume.Fault
	reorder []int // see Disk.reordering
}

// A piece is a write request that ends at a page boundary.
type piece struct {
	n    *inode
	end  int64
	call int64 // see writeCalls
}

// count counts a request for each trigger that selects it, or fires a trigger that has reached its
// count. It returns false if the node has crashed. The calling process then has SIGKILL pending,
// and never sees the reply.
func (c *connection) count(r *request) bool {
	d, t := c.d, &c.d.triggers
	// Stores to mapped pages have happened already: a kill keeps them, and a rollback reports them.
	if r.writeback || r.op == volume.Read && d.faults.Load() == nil && !c.crashed.Load() {
		return true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !c.crashed.Load() && !t.continues(r) {
		r.point = c.pass(r)
		var selecting []volume.Fault
		for _, f := range d.faults.Load().list() {
			if f.At == 0 || !d.selects(f, r) {
				continue
			}
			if d.counter(f.ID).Load()+1 == f.At {
				selecting = nil // the operation does not happen, so no other trigger counts it
				c.fire(f, r)
				break
			}
			selecting = append(selecting, f)
		}
		for _, f := range selecting {
			d.counter(f.ID).Add(1)
		}
	}
	if !c.crashed.Load() {
		return true
	}
	// A descendant may have left the process group. It is waiting for this reply, so its ID cannot have
	// been reused.
	if tid := int(r.header.Pid); tid > 0 {
		unix.Kill(tid, unix.SIGKILL)
	}
	return false
}

// fire kills the node's process group. The node's engine then kills the other descendants, as after
// any exit. d.triggers.mu is held.
func (c *connection) fire(f volume.Fault, r *request) {
	// If the process is already exiting, its exit must not be attributed to the trigger.
	if now, ok := lineage.Find(c.pid); !ok || now != c.main || allKilled(c.pid) {
		return
	}
	d := c.d
	d.counter(f.ID).Add(1)
	d.triggers.fired = &firing{
		Crash:   volume.Crash{Fault: f.ID, PID: c.pid, Time: time.Now(), Before: d.describe(r), Point: r.point, PowerOff: f.PowerOff},
		trigger: f, reorder: d.reordering(),
	}
	d.mu.Lock()
	d.powerless = f.PowerOff
	d.mu.Unlock()
	c.crashed.Store(true)
	c.exiting.Store(true)
	unix.Kill(-c.pid, unix.SIGKILL)
	c.main.Signal(unix.SIGKILL) // the main process may have left its group
}

// settle completes the crash, if any, since the last call: it calls await, and then rolls the disk
// back if the crash was a power failure.
func (d *Disk) settle(await func() error) []volume.Crash {
	d.triggers.mu.Lock()
	f := d.triggers.fired
	d.triggers.fired = nil
	d.triggers.mu.Unlock()
	if f == nil {
		return nil
	}
	await() // a process that outlasts the wait can no longer make changes
	if f.PowerOff {
		var err error
		if f.Lost, err = d.powerOff(f.trigger.Seed, f.reorder); err != nil {
			f.Err = err.Error()
		}
	}
	return []volume.Crash{f.Crash}
}

// largeWrite is less than any kernel's limit for one request, in bytes.
const largeWrite = 64 << 10

// continues reports whether a request continues the system call of an earlier request. The kernel
// splits a write that is large, or starts within a page that it has not cached. t.mu is held.
func (t *triggers) continues(r *request) bool {
	if r.written == (span{}) {
		return false
	}
	tid, n, s := r.header.Pid, r.targets[0].dir, r.written
	last, cut := t.pieces[tid]
	delete(t.pieces, tid)
	adjoins := cut && last.n == n && last.end == s.Off
	more := s.End%blockSize == 0 && (s.Off%blockSize != 0 || s.End-s.Off >= largeWrite)
	if !adjoins && !more {
		return false
	}
	call, ok := writeCalls(tid)
	if ok && more {
		if t.pieces == nil {
			t.pieces = make(map[uint32]piece)
		}
		t.pieces[tid] = piece{n, s.End, call}
	}
	return ok && adjoins && call == last.call
}

// writeCalls returns how many write calls a thread has completed. It fails on a kernel without
// CONFIG_TASK_IO_ACCOUNTING, where each piece of a write then counts.
func writeCalls(tid uint32) (int64, bool) {
	stats, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/io", tid))
	_, rest, _ := bytes.Cut(stats, []byte("syscw: "))
	count, _, _ := bytes.Cut(rest, []byte("\n"))
	calls, err := strconv.ParseInt(string(count), 10, 64)
	return calls, err == nil
}

// Opcodes of FUSE.
const (
	opSetAttr = 4 // also used for a truncation
	opSyncfs  = 50
)

// verbs names the requests that faults select, by their opcodes in linux/fuse.h.
var verbs = map[uint32]string{
	opSetAttr: "change attributes of", 6: "create", 8: "create", 9: "create", 10: "remove", 11: "remove", 12: "rename", 13: "link",
	15: "read", 16: "write", 20: "sync", 21: "change attributes of", 24: "change attributes of", 30: "sync", 35: "create",
	43: "allocate", 45: "rename", 51: "create a file in",
}

func (r *request) verb() string {
	if r.header.Opcode == opSetAttr && (*fuse.SetAttrIn)(unsafe.Pointer(r.header)).Valid&fuse.FATTR_SIZE != 0 { // the request's struct begins with its header
		return "truncate"
	}
	return verbs[r.header.Opcode]
}

// describe names a request: "sync wal/1", "rename a to b".
func (d *Disk) describe(r *request) string {
	if r.header.Opcode == opSyncfs {
		return "sync the disk"
	}
	path := func(e entry) string {
		if name := d.path(e.dir, e.name); name != "" {
			return name
		}
		return "a removed file"
	}
	text := r.verb() + " " + path(r.targets[len(r.targets)-1])
	switch {
	case len(r.targets) > 1:
		text += " to " + path(r.targets[0])
	case r.written != span{}:
		text += fmt.Sprintf(" at offset %d", r.written.Off)
	}
	return text
}
