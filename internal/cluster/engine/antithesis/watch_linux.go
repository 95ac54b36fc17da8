package antithesis

import (
	"encoding/binary"
	"os"
	"strings"
	"syscall"

	"github.com/distkit/dist/internal/sys/standby"
)

// A watcher claims the files of a collector as they are opened. A nil watcher does nothing.
type watcher struct {
	c    *Collector
	fd   int
	file *os.File
	done chan struct{}
}

// watch starts a watcher. It returns nil if the user has no inotify instance left.
func watch(c *Collector) *watcher {
	fd, err := syscall.InotifyInit1(syscall.IN_CLOEXEC | syscall.IN_NONBLOCK)
	if err != nil {
		return nil
	}
	w := &watcher{c, fd, os.NewFile(uintptr(fd), "inotify"), make(chan struct{})}
	// The kernel merges consecutive equal events. Watching modifications keeps two opens apart.
	_, err = syscall.InotifyAddWatch(fd, c.dir, syscall.IN_OPEN|syscall.IN_MODIFY|syscall.IN_MOVED_FROM)
	conn, connErr := w.file.SyscallConn()
	if err != nil || connErr != nil {
		w.file.Close()
		return nil
	}
	standby.Read(w.file, w.file.SetReadDeadline, func() error {
		return conn.Read(func(uintptr) bool { // until the file is closed
			c.mu.Lock()
			defer c.mu.Unlock()
			w.drain()
			return false
		})
	}, func(error) { close(w.done) })
	return w
}

// drain handles the events so far. The collector is locked.
func (w *watcher) drain() {
	if w == nil {
		return
	}
	var buf [4096]byte
	for {
		n, err := syscall.Read(w.fd, buf[:])
		if err != nil || n <= 0 {
			return
		}
		for events := buf[:n]; len(events) > 0; {
			mask, end := binary.NativeEndian.Uint32(events[4:]), syscall.SizeofInotifyEvent+binary.NativeEndian.Uint32(events[12:])
			w.handle(mask, strings.TrimRight(string(events[syscall.SizeofInotifyEvent:end]), "\x00"))
			events = events[end:]
		}
	}
}

func (w *watcher) handle(mask uint32, name string) {
	switch o := w.c.outputs[name]; {
	case mask&syscall.IN_Q_OVERFLOW != 0:
		for _, o := range w.c.outputs {
			o.shared = true
		}
	case o == nil:
	case mask&syscall.IN_MOVED_FROM != 0:
		o.opens = 0
	case mask&syscall.IN_OPEN != 0:
		o.opens++
		o.shared = o.shared || o.opens > 1
		o.claim()
	}
}

func (w *watcher) close() {
	if w != nil {
		w.file.Close()
		<-w.done
	}
}
