package fusefs

import (
	"errors"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/sys/passfd"
)

func init() { volume.Link(serve) }

// A server serves one disk, and executes the requests of a test process.
type server struct {
	d *Disk

	mu     sync.Mutex
	mounts map[chan struct{}]bool // each channel is closed when its mount has ended
}

// serve answers requests until the other end of the socket is closed.
func serve(requests int) {
	syscall.Umask(0) // the node's umask is already applied to its requests
	s := &server{mounts: make(map[chan struct{}]bool)}
	for {
		var r volume.Request
		fds, err := passfd.Receive(requests, &r)
		if err != nil && err != passfd.ErrLost {
			return
		}
		var a volume.Reply
		if err == nil {
			// Settle before and after each request, so that no request sees a crash without its rollback, or disarms a trigger
			// without learning that it has fired.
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
	return a, errors.New("the disk server does not know this operation")
}

func (s *server) settle() []volume.Crash {
	if s.d == nil {
		return nil
	}
	return s.d.settle(s.await)
}

// mount starts to serve a mount, and returns when the mount can be used.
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

// serveSyncs answers requests on a mount's socket, and then closes the socket. Each message names a thread that is
// syncing the whole disk, and carries a socket for the errno. When the messages end, the node has exited, so its
// locks are released at once: the mount may end later than the test's next attempt to take them.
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

// awaitTime is how long a mount may outlast its node. A process that is not recognized as part of the node may
// still be using the mount.
const awaitTime = 2 * time.Second

// await waits until all mounts have ended. By then the kernel has written back the pages that processes changed
// only in memory.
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
