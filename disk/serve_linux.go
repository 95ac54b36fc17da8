package disk

import (
	"errors"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/runtime/passfd"
	"github.com/distkit/dist/runtime/volume"
)

func init() { volume.Link(serve) }

// A server has one disk, and does what a test process asks.
type server struct {
	d *Disk

	mu     sync.Mutex
	mounts map[chan struct{}]bool // each closed when it has ended
}

// serve answers requests until nobody can ask any more.
func serve(requests int) {
	syscall.Umask(0) // that of the node is in what it asks for
	s := &server{mounts: make(map[chan struct{}]bool)}
	for {
		var r volume.Request
		fds, err := passfd.Receive(requests, &r)
		if err != nil && err != passfd.ErrLost {
			return
		}
		var a volume.Reply
		if err == nil {
			// No request finds a crash without its rollback, or disarms a trigger without hearing of one.
			crashes := s.settle()
			a, err = s.answer(r, fds)
			a.Crashes = append(crashes, s.settle()...)
		} else {
			passfd.CloseAll(fds)
		}
		a.Fail(r.Op, err)
		if passfd.Send(requests, &a) != nil {
			return
		}
	}
}

func (s *server) answer(r volume.Request, fds []int) (a volume.Reply, err error) {
	if r.Op == volume.OpOpen {
		s.d, err = New(r.Dir, r.Grave)
		return a, err
	}
	if s.d == nil {
		return a, errors.New("there is no disk yet")
	}
	switch r.Op {
	case volume.OpMount:
		if len(fds) < 2 {
			return a, errors.New("there is no descriptor of /dev/fuse")
		}
		var router *router
		if len(fds) > 2 {
			if router, err = startRouter(fds[2], s.d.dir, r.PID); err != nil {
				passfd.CloseAll(fds[:2])
				return a, err
			}
		}
		return a, s.mount(fds[0], fds[1], r.PID, router)
	case volume.OpAwait:
		return a, s.await()
	case volume.OpPowerOff:
		a.Lost, err = s.d.PowerOff(r.Seed)
		return a, err
	case volume.OpHits:
		a.Hits = s.d.counter(r.Fault).Load()
		return a, nil
	case volume.OpCrashes:
		return a, nil
	case volume.OpPoints:
		a.Names = s.d.takePoints()
		return a, nil
	case volume.OpMatch:
		a.Matched, a.Names = s.d.match(r.Pattern)
		return a, nil
	case volume.OpFaults:
		s.d.SetFaults(r.Faults)
		return a, nil
	case volume.OpClose:
		return a, s.d.Close()
	}
	return a, errors.New("the server of a disk does not know this")
}

func (s *server) settle() []volume.Crash {
	if s.d == nil {
		return nil
	}
	return s.d.settle(s.await)
}

// mount returns when a mount can be used.
func (s *server) mount(socket, fd, pid int, r *router) error {
	ended, ready := make(chan struct{}), make(chan error, 1)
	s.mu.Lock()
	s.mounts[ended] = true
	s.mu.Unlock()
	go func() {
		err := s.d.serve(fd, pid, r, func(c *recorder) {
			go serveSyncs(socket, c)
			ready <- nil
		})
		if ready <- err; err != nil {
			unix.Close(socket)
		}
		s.mu.Lock()
		delete(s.mounts, ended)
		s.mu.Unlock()
		close(ended)
	}()
	return <-ready
}

// serveSyncs answers on the socket of a mount, which it closes. Each message is a thread that syncs the
// whole disk, with a socket for the errno. The messages end when the node has exited, and so do its
// locks: the end of the mount may come later than the test's next attempt to take them.
func serveSyncs(socket int, c *recorder) {
	defer unix.Close(socket)
	defer c.locks.end()
	for {
		var thread uint32
		fds, err := passfd.Receive(socket, &thread)
		if err != nil && err != passfd.ErrLost {
			return
		}
		for _, fd := range fds {
			go func() { // a fault may delay it
				defer unix.Close(fd)
				passfd.Send(fd, syscall.Errno(c.syncDisk(thread)))
			}()
		}
	}
}

// awaitTime is how long the end of a mount may take after that of a node. A process that is not
// recognized as the node's may still have it.
const awaitTime = 2 * time.Second

// await returns when there are no mounts any more. The kernel has then written what processes
// had changed in memory only.
func (s *server) await() error {
	over := time.After(awaitTime)
	s.mu.Lock()
	defer s.mu.Unlock()
	for ended := range s.mounts {
		s.mu.Unlock()
		select {
		case <-ended:
		case <-over:
			s.mu.Lock()
			return unix.ETIMEDOUT
		}
		s.mu.Lock()
	}
	return nil
}
