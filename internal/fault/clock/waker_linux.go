package clock

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/lineage"
	"github.com/distkit/dist/internal/sys/procfs"
	"github.com/distkit/dist/internal/sys/simulated"
)

// A waker keeps the timers of a Go process on time while its clock runs fast. An idle runtime sleeps in epoll_wait until its next
// timer, and the kernel measures that sleep in real time. So the waker cuts the sleep short, through the descriptor that the
// runtime itself uses for that.
type waker struct {
	done chan struct{}
	wg   sync.WaitGroup
}

// maxLate is the real time by which a timer may fire late.
const maxLate = 2 * time.Millisecond

// wake starts a waker for a rate above 1. The process must stay unreaped until wake has returned.
func wake(pid int, rate float64, failed func(error)) *waker {
	fail := func(err error) { failed(fmt.Errorf("the timers of %s kept their rate: %w", describe(pid), err)) }
	pidfd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		fail(os.NewSyscallError("pidfd_open", err))
		return nil
	}
	w := &waker{done: make(chan struct{})}
	w.wg.Go(func() {
		defer unix.Close(pidfd)
		// A sleep of d should have taken only d/rate.
		tick := time.NewTicker(time.Duration(min(float64(maxLate)/(1-1/rate), float64(time.Second))))
		defer tick.Stop()
		// The runtime has no poller before its first timer.
		for poller := -1; ; {
			select {
			case <-w.done:
				unix.Close(poller)
				return
			case <-tick.C:
			}
			if poller < 0 {
				if poller, err = openPoller(pid, pidfd); err != nil {
					fail(err)
					return
				}
			}
			if poller >= 0 {
				unix.Write(poller, binary.NativeEndian.AppendUint64(nil, 1)) // the descriptor fills up while the process is paused
			}
		}
	})
	return w
}

func (w *waker) stop() {
	if w != nil {
		close(w.done)
		w.wg.Wait()
	}
}

// openPoller returns a descriptor that wakes the runtime's poller, or -1 if there is none now. The runtime registers its
// descriptor with the address of the variable that holds its number, which distinguishes it from the program's descriptors.
func openPoller(pid, pidfd int) (int, error) {
	var watched strings.Builder
	dir := fmt.Sprintf("/proc/%d/", pid)
	procfs.AsOwner(pid, func() {
		fds, _ := os.ReadDir(dir + "fd")
		for _, fd := range fds {
			if target, _ := os.Readlink(dir + "fd/" + fd.Name()); target == "anon_inode:[eventpoll]" {
				info, _ := host.Read(dir + "fdinfo/" + fd.Name())
				watched.WriteString(info)
			}
		}
	})
	for line := range strings.Lines(watched.String()) {
		var fd, events uint32
		var address uint64
		if _, err := fmt.Sscanf(line, "tfd: %d events: %x data: %x", &fd, &events, &address); err != nil || events&unix.EPOLLET != 0 {
			continue
		}
		if number, err := readMemory(pid, address, 4); err != nil || binary.NativeEndian.Uint32(number) != fd {
			continue
		}
		return reopen(pid, pidfd, int(fd))
	}
	return -1, nil
}

// reopen returns a descriptor for writing to the eventfd of a process, or to the pipe that it has
// instead before Go 1.23.
func reopen(pid, pidfd, fd int) (ours int, err error) {
	procfs.AsOwner(pid, func() {
		ours, err = unix.Open(fmt.Sprintf("/proc/%d/fd/%d", pid, fd), unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	})
	if err == nil {
		return ours, nil
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err = asOwner(pid, func() (err error) {
		ours, err = unix.PidfdGetfd(pidfd, fd, 0)
		return err
	})
	if s, _ := host.Stat(pid); err == unix.ESRCH || err == unix.EBADF || err != nil && s.Exiting {
		return -1, nil
	}
	return ours, os.NewSyscallError("pidfd_getfd", err)
}

// admits returns an error if a node cannot have a rate, given whether any of its processes runs Go.
func admits(rate float64, anyGo bool) error {
	switch {
	case rate == 0 || rate == 1 || simulated.On:
	case !anyGo:
		return errors.New("a rate works only for Go programs, and the node runs none: other programs pass their deadlines to the kernel, whose clock keeps its rate; Step moves their wall clock, but nothing speeds up their monotonic timeouts: configure shorter ones")
	case rate > 1:
		return canWake()
	}
	return nil
}

// checkRate calls admits for the node whose first process is first, or for a node that is down if first is 0.
func checkRate(rate float64, first int) error {
	var pids []int
	if rate != 0 && first != 0 {
		pids, _ = lineage.Processes(first)
	}
	return admits(rate, pids == nil || slices.ContainsFunc(pids, func(pid int) bool {
		return runsGo(pid) || procfs.Denied(pid) && os.Geteuid() != 0 // attaching will report what is wrong with that process
	}))
}

// canWake returns an error if a waker cannot work on this machine.
func canWake() error {
	pidfd, err := unix.PidfdOpen(os.Getpid(), 0)
	if err != nil {
		return os.NewSyscallError("pidfd_open", err)
	}
	defer unix.Close(pidfd)
	fd, err := unix.PidfdGetfd(pidfd, pidfd, 0)
	if err != nil {
		return fmt.Errorf("%w: a rate above 1 needs Linux 5.6, and in Docker --cap-add=SYS_PTRACE", os.NewSyscallError("pidfd_getfd", err))
	}
	return unix.Close(fd)
}
