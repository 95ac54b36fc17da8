package fusefs

import (
	"bytes"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/disk/durable"
)

// FUSE does not pass on some arguments of system calls. They can be read from /proc while the
// caller waits for its reply, provided that this process may trace the caller.

// A systemCall is the number and the first arguments of a call.
type systemCall struct {
	number int
	args   [2]uint64
}

// callOf returns the system call in which a thread is waiting for the disk, or false if the call is
// unknown.
func callOf(tid uint32) (c systemCall, ok bool) {
	for pause := 10 * time.Microsecond; pause < time.Second; pause *= 2 {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/syscall", tid))
		if !bytes.HasPrefix(text, []byte("running")) {
			if err == nil {
				_, err = fmt.Sscan(string(text), &c.number, &c.args[0], &c.args[1])
			}
			return c, err == nil
		}
		time.Sleep(pause) // the thread has sent its request, but is not asleep yet
	}
	return c, false
}

// msyncSpan returns the part of a file that a thread is syncing with msync. For any other call, and
// when in doubt, it returns durable.WholeFile.
func msyncSpan(tid uint32, n *inode) span {
	n.mu.Lock()
	mapped, size := n.mapped && n.data.Dirty(), n.stamp.size
	n.mu.Unlock()
	if !mapped {
		return durable.WholeFile
	}
	call, ok := callOf(tid)
	if !ok || call.number != unix.SYS_MSYNC {
		return durable.WholeFile
	}
	page := uint64(os.Getpagesize())
	from, to := call.args[0], (call.args[0]+call.args[1]+page-1)/page*page
	s := span{Off: size, End: 0}
	for _, m := range mappingsOf(tid, n) {
		if m.start < to && from < m.end {
			s.Off = min(s.Off, int64(m.off+max(from, m.start)-m.start))
			s.End = max(s.End, min(size, int64(m.off+min(to, m.end)-m.start)))
		}
	}
	if s.Off >= s.End || s == (span{Off: 0, End: size}) {
		return durable.WholeFile
	}
	return s
}

// A mapping shows a file from an offset on, between two addresses.
type mapping struct{ start, end, off uint64 }

// mappingsOf returns a thread's shared mappings of a file.
func mappingsOf(tid uint32, n *inode) (all []mapping) {
	maps, _ := os.ReadFile(fmt.Sprintf("/proc/%d/maps", tid))
	for line := range bytes.Lines(maps) {
		// 7f0c6a400000-7f0c6a401000 rw-s 00000000 00:2f 12 /path
		if _, rest, _ := bytes.Cut(line, []byte(" ")); len(rest) < 4 || rest[3] != 's' {
			continue
		}
		var m mapping
		var ino uint64
		var mode, device string
		if fmt.Sscanf(string(line), "%x-%x %s %x %s %d", &m.start, &m.end, &mode, &m.off, &device, &ino); ino == n.key.ino {
			all = append(all, m)
		}
	}
	return all
}

// isMapped reports whether a span lies within a file that a thread has mapped.
func isMapped(tid uint32, n *inode, s span) bool {
	n.mu.Lock()
	size := n.stamp.size
	n.mu.Unlock()
	return s.End <= size && mappingsOf(tid, n) != nil
}
