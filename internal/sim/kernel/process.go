//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/sim/kernel/memfs"
	"github.com/distkit/dist/internal/sim/kernel/netstack"
	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// A Body runs the goroutines of a process.
type Body interface {
	SetPaused(bool)
	SetClock(Clock)
	SetSeed(uint64)
	// Signal passes a signal to Go's handler, and returns false if the signal has to kill the process.
	Signal(syscall.Signal) bool
	// Kill makes sure that no goroutine runs again. It may still write to the process's descriptors.
	Kill()
}

// A Process is a simulated process.
type Process struct {
	Host *Host
	Body Body
	Done chan struct{} // closed when it has exited

	// After Done, one of these says how it has ended.
	Status int
	Killer syscall.Signal

	*descriptorTable

	kernel      *Kernel
	files       memfs.Caller
	view        memfs.View
	command     Command
	started     time.Duration // by the host's monotonic clock
	dir         *memfs.Inode
	umask       uint32
	incarnation *incarnation // nil unless it is an embedded node
	entropy     *rand.Rand
	pending     []syscall.Signal // while it is stopped
	unhandled   []syscall.Signal // see sigaction
	polled      sched.Signal     // when a descriptor changes that poll or select waits for
	spins       spins
	stopped     bool
	exited      bool
}

// A Command says how a process starts. Its paths are absolute.
type Command struct {
	Executable     string
	Args, Env      []string // only for /proc
	Dir            string
	Stdout, Stderr string // files, which are appended to
}

// Start creates a process. run gets it with a seed for its goroutines, and must not let them run before Start has returned.
func (h *Host) Start(c Command, run func(p *Process, seed uint64) Body) (*Process, error) {
	p, err := h.newProcess(c)
	if err != nil {
		return nil, err
	}
	p.Body = run(p, p.entropy.Uint64())
	h.separateStart()
	p.Body.SetClock(h.clock)
	return p, nil
}

// newProcess returns a process without a Body.
func (h *Host) newProcess(c Command) (*Process, error) {
	k := h.kernel
	k.pids++
	h.incarnations++
	h.Net.PowerOn()
	p := &Process{
		Host: h, Done: make(chan struct{}), kernel: k, command: c, started: h.monotonic(), umask: 0o022, descriptorTable: new(descriptorTable),
		entropy: k.Queue.Stream(fmt.Sprint("process ", h.incarnations, " of ", h.Net.Name)),
	}
	p.files = memfs.Caller{PID: k.pids, Disk: h.disk, Memory: k.FS.NewMemory(), Kill: func() { p.Signal(syscall.SIGKILL) }, Guard: p.permit}
	p.mountGenerated()
	if h.disk != nil {
		h.disk.Remount()
	}
	var errno syscall.Errno
	if p.dir, errno = k.FS.Lookup(k.FS.Root, c.Dir, true); errno != 0 {
		return nil, fmt.Errorf("chdir %s: %w", c.Dir, errno)
	}
	for _, name := range []string{"/dev/null", c.Stdout, c.Stderr} {
		if _, errno := p.open(p.dir, name, syscall.O_RDWR|syscall.O_CREAT|syscall.O_APPEND, 0o600); errno != 0 {
			return nil, fmt.Errorf("open %s: %w", name, errno)
		}
	}
	for _, d := range p.descriptors {
		d.isStandard = true
	}
	k.timeLog(c.Stdout, p.descriptor(syscall.Stdout).file.Inode)
	if !h.Net.IsClient() {
		p.noteNodeLog(c.Stdout)
	}
	k.processes = append(slices.Clip(k.processes), p)
	k.Queue.Record(h.Net.Name, "starts", "a process", nil)
	return p, nil
}

// PID returns the ID of the process.
func (p *Process) PID() int { return p.files.PID }

// Exited reports whether Done is closed.
func (p *Process) Exited() bool { return p.exited }

// IsStopped reports whether the process is paused.
func (p *Process) IsStopped() bool { return p.stopped }

// Connect gives two processes the ends of a netstack.Channel, and returns their descriptors.
func Connect(a, b *Process) (int, int) {
	ours, theirs := netstack.Channel(a.Host.Net, b.Host.Net)
	install := func(p *Process, s *netstack.Socket) int {
		return p.install(&description{socket: s, isChannel: true}, syscall.O_RDWR)
	}
	return install(a, ours), install(b, theirs)
}

// Print writes to the process's standard error, if that cannot block.
func (p *Process) Print(b []byte) {
	if d := p.descriptor(syscall.Stderr); d != nil && d.file != nil {
		d.file.Append(b)
	}
}

// Signal sends a signal to the process, unless it has exited.
func (p *Process) Signal(signal syscall.Signal) {
	switch {
	case p.exited, signal == 0:
	case signal == syscall.SIGKILL:
		p.exit(0, signal)
	case signal == syscall.SIGSTOP:
		p.stopped = true
		p.Body.SetPaused(true)
	case signal == syscall.SIGCONT:
		pending := p.pending
		p.stopped, p.pending = false, nil
		p.Body.SetPaused(false)
		p.Body.Signal(signal)
		for _, signal := range pending {
			p.Signal(signal)
		}
	case p.stopped:
		if !slices.Contains(p.pending, signal) {
			p.pending = append(p.pending, signal)
		}
	case slices.Contains(p.unhandled, signal), !p.Body.Signal(signal):
		p.exit(0, signal)
	}
}

// Exit ends the process with a status.
func (p *Process) Exit(status int) { p.exit(status&0xff, 0) }

func (p *Process) exit(status int, killer syscall.Signal) {
	if p.exited {
		return
	}
	p.exited = true
	p.Status = status
	p.Killer = killer
	p.Body.Kill()
	if p.incarnation != nil {
		p.fence()
	} else {
		p.files.Memory.Free()
		for fd := range p.descriptors {
			p.close(fd)
		}
	}
	k := p.kernel
	k.processes = slices.DeleteFunc(slices.Clone(k.processes), func(other *Process) bool { return other == p })
	k.Queue.Record(p.Host.Net.Name, "exits with", fmt.Sprintf("status %d, signal %d", status, killer), nil)
	close(p.Done)
}

// sigaction only restores the default action of a signal that terminates. That is how etcd dies of SIGTERM after its shutdown.
func sigaction(p *Process, a Args) (int, syscall.Errno) {
	const sigDefault = 0
	signal, handler := syscall.Signal(a[0].int()), at[uintptr](a[1])
	terminates := signal == syscall.SIGTERM || signal == syscall.SIGINT || signal == syscall.SIGHUP
	if !terminates || handler == nil || *handler != sigDefault || !a[2].isNil() {
		return 0, Unsupported
	}
	p.unhandled = append(p.unhandled, signal)
	return 0, 0
}
