//go:build linux && (amd64 || arm64)

package kernel

import (
	"bytes"
	"encoding/binary"
	"slices"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/sim/kernel/memfs"
	"github.com/distkit/dist/internal/sim/kernel/netstack"
	"github.com/distkit/dist/internal/sim/kernel/sched"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// An inotify is an instance of inotify(7). Its events are the datagrams of a socket.
type inotify struct {
	kernel  *Kernel
	socket  *netstack.Socket
	watches []*watch
	ids     int
	last    []byte       // the last event, without its cookie
	pending *sched.Event // its delivery, if that is delayed

	isOfTest    bool // a process of the test's host has made it
	followsLogs bool // it is of the test, and has had an event in a directory with the log of a node
}

// notifyDelay keeps the test, which follows the logs, from waking up at the instant at which it has made a node log something.
// Other instances have an event when the call that causes it returns, as on Linux.
const notifyDelay = 37 * time.Microsecond

type watch struct {
	owner *inotify
	inode *memfs.Inode
	id    int
	mask  uint32
}

func inotifyInit(p *Process, a Args) (int, syscall.Errno) {
	in := &inotify{kernel: p.kernel, isOfTest: p.Host.Net.IsClient(), socket: p.Host.Net.NewSocket(unix.AF_UNIX, unix.SOCK_DGRAM)}
	return p.install(&description{socket: in.socket, inotify: in}, a[0].int()|unix.O_RDONLY), 0
}

func inotifyAddWatch(t target, a Args) (int, syscall.Errno) {
	p := t.process
	in := t.inotify
	mask := uint32(a[2].Word)
	n, errno := p.view.Lookup(p.dir, a[1].string(), mask&unix.IN_DONT_FOLLOW == 0)
	p.noteMissing(p.dir, a[1].string(), errno)
	switch {
	case in == nil:
		return 0, unix.EINVAL
	case errno != 0:
		return 0, errno
	case mask&syscall.IN_ONLYDIR != 0 && !n.IsDir():
		return 0, unix.ENOTDIR
	case p.permit(n, unix.R_OK) != 0:
		return 0, unix.EACCES
	case mask&(unix.IN_ACCESS|unix.IN_CLOSE|unix.IN_ONESHOT) != 0:
		return 0, Unsupported
	}
	i := slices.IndexFunc(in.watches, func(w *watch) bool { return w.inode == n })
	if i < 0 {
		in.ids++
		i, in.watches = len(in.watches), append(in.watches, &watch{owner: in, inode: n, id: in.ids})
		n.Watch(in.watches[i])
	}
	if mask&unix.IN_MASK_ADD != 0 {
		mask |= in.watches[i].mask
	}
	in.watches[i].mask = mask
	return in.watches[i].id, 0
}

func inotifyRemoveWatch(t target, a Args) (int, syscall.Errno) {
	if in := t.inotify; in != nil {
		for _, w := range in.watches {
			if w.id == a[1].int() {
				w.inode.Unwatch(w)
				w.Notify(unix.IN_IGNORED, 0, "")
				return 0, 0
			}
		}
	}
	return 0, unix.EINVAL
}

// Notify implements memfs.Watcher. As in Linux, an event is merged with the one before it if that has not been read,
// and differs at most in its cookie.
func (w *watch) Notify(mask, cookie uint32, name string) {
	isExcluded := mask&w.mask&syscall.IN_EXCL_UNLINK != 0
	mask &^= syscall.IN_EXCL_UNLINK
	if isExcluded || mask&(w.mask|unix.IN_IGNORED)&^syscall.IN_ISDIR == 0 {
		return
	}
	in, event := w.owner, make([]byte, unix.SizeofInotifyEvent+min(len(name), 1)*((len(name)+16)&^15))
	for i, field := range [...]uint32{uint32(w.id), mask, 0, uint32(len(event) - unix.SizeofInotifyEvent)} {
		binary.LittleEndian.PutUint32(event[4*i:], field)
	}
	copy(event[unix.SizeofInotifyEvent:], name)
	if mask == unix.IN_IGNORED {
		in.watches = slices.DeleteFunc(in.watches, func(other *watch) bool { return other == w })
	}
	if isUnread := in.pending.Pending() || in.socket.CanRead(); isUnread && bytes.Equal(event, in.last) {
		return
	}
	in.last = append(in.last[:0], event...)
	binary.LittleEndian.PutUint32(event[cookieOffset:], cookie)
	in.followsLogs = in.followsLogs || in.isOfTest && in.kernel.logDirs[w.inode]
	in.post(event)
}

// cookieOffset is that of the cookie in a struct inotify_event.
const cookieOffset = 8

// post makes an event readable.
func (in *inotify) post(event []byte) {
	if !in.followsLogs {
		in.socket.Post(event)
		return
	}
	q := in.kernel.Queue
	in.pending = q.At(q.Now()+notifyDelay, func() { in.socket.Post(event) })
}

// readEvents reads as many whole events as fit.
func (t target) readEvents(b []byte) (int, syscall.Errno) {
	first, _, errno := t.receive(nil, unix.MSG_PEEK)
	if first > len(b) {
		return 0, unix.EINVAL
	}
	size := 0
	for t.socket.CanRead() && t.socket.Unread() <= len(b)-size {
		n, _, _ := t.receive(b[size:], 0)
		size += n
	}
	return size, errno
}

func (in *inotify) close() {
	for _, w := range in.watches {
		w.inode.Unwatch(w)
	}
}
