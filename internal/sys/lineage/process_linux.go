package lineage

import (
	"fmt"
	"strings"
	"time"

	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/procfs"
	"golang.org/x/sys/unix"
)

// A Process is one process. Its start time distinguishes it from a later process with the same id.
type Process struct {
	PID   int
	start time.Duration
}

// Find returns the live process with an id. Call it before examining the process,
// so that a signal reaches the process that was examined, or none.
func Find(pid int) (Process, bool) {
	s, ok := host.Stat(pid)
	return Process{pid, s.Start}, ok && (!s.Zombie() || s.Threads > 1)
}

func (p Process) alive() bool {
	now, ok := Find(p.PID)
	return ok && now == p
}

// Signal sends a signal, unless the process has exited. A pidfd holds the process
// while its start time is compared. Where pidfds are refused, as by older seccomp
// profiles, kill(2) follows the comparison at once.
func (p Process) Signal(sig unix.Signal) error {
	fd, err := unix.PidfdOpen(p.PID, 0)
	if err == nil {
		defer unix.Close(fd)
	}
	if !p.alive() {
		return nil
	}
	if err == nil {
		err = unix.PidfdSendSignal(fd, sig, nil, 0)
	}
	if err != nil && err != unix.ESRCH {
		err = unix.Kill(p.PID, sig)
	}
	if err == nil || err == unix.ESRCH {
		return nil
	}
	s, _ := host.Stat(p.PID)
	return fmt.Errorf("send %s to process %d (%s): %w: run all of a node's processes as the user of the test", unix.SignalName(sig), p.PID, s.Comm, err)
}

// Await waits until the process has exited, and reports whether it did before the deadline.
func (p Process) Await(deadline time.Time) bool {
	for pause := 50 * time.Microsecond; p.alive(); pause = min(2*pause, 10*time.Millisecond) {
		if time.Now().After(deadline) {
			return false
		}
		time.Sleep(pause)
	}
	return true
}

// stopThreads sends SIGSTOP to each thread. A signal for the process goes to one thread, and if that thread is waiting for a
// disk, the others keep running.
func (p Process) stopThreads() {
	for _, tid := range procfs.Threads(p.PID) {
		unix.Tgkill(p.PID, tid, unix.SIGSTOP)
	}
}

// states returns a letter for each thread, as in ps(1).
func (p Process) states() string {
	var states strings.Builder
	for _, tid := range procfs.Threads(p.PID) {
		line, _ := host.Read(procfs.ThreadFile(p.PID, tid, "stat"))
		if i := strings.LastIndexByte(line, ')'); i >= 0 && i+2 < len(line) {
			states.WriteByte(line[i+2])
		}
	}
	return states.String()
}
