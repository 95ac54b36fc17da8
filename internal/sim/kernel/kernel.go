//go:build linux && amd64

// Package kernel implements the system calls of Linux for simulated processes, on the files of package memfs and the sockets of
// package netstack. It is plain Go, and is tested with the stock runtime.
//
// Only one goroutine runs at a time, so nothing is locked. The kernel runs on the goroutine of its caller, so it may use only the
// variables of packages that all processes share; the linker's edit in internal/sim/toolchain lists them.
package kernel

import (
	"syscall"
	"time"

	"github.com/distkit/dist/internal/sim/kernel/memfs"
	"github.com/distkit/dist/internal/sim/kernel/netstack"
	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// A Kernel is one simulated machine.
type Kernel struct {
	Queue *sched.Queue
	FS    *memfs.FS
	Net   *netstack.Net

	uid, gid   int
	processes  []*Process // those that live
	pids       int
	logs       map[string]*log // by path
	lastLogged time.Duration
}

// New returns a kernel without processes. bypass calls a function whose system calls have to reach Linux.
func New(q *sched.Queue, bypass func(func())) *Kernel {
	k := &Kernel{Queue: q, FS: memfs.New(q, bypass), Net: netstack.New(q), uid: syscall.Getuid(), gid: syscall.Getgid(), pids: 100, logs: make(map[string]*log)}
	// These would differ from run to run, or from machine to machine.
	for _, dir := range []string{"/proc", "/sys", "/dev", "/dev/shm"} {
		k.FS.Install(dir, syscall.S_IFDIR|0o755, nil)
	}
	for _, name := range []string{"null", "zero", "random", "urandom"} {
		k.FS.Install("/dev/"+name, syscall.S_IFCHR|0o666, nil).Target = name
	}
	k.FS.Install("/etc/hosts", syscall.S_IFREG|0o644, []byte("127.0.0.1 localhost\n"))
	k.FS.Install("/etc/nsswitch.conf", syscall.S_IFREG|0o644, []byte("hosts: files\n"))
	k.FS.Install("/etc/resolv.conf", syscall.S_IFREG|0o644, nil)
	return k
}

// Processes returns the processes that have not exited, the oldest first. The result does not change.
func (k *Kernel) Processes() []*Process { return k.processes }

// Reseed replaces all random numbers from now on.
func (k *Kernel) Reseed(seed uint64) {
	k.Queue.Reseed(seed)
	for _, p := range k.processes {
		p.Body.SetSeed(p.entropy.Uint64())
	}
}

// A Host is what the successive processes of a node have in common.
type Host struct {
	Net *netstack.Host
	// Quantum stands for the speed of the host: its processes run only at multiples of it. So a slow host answers late, and finds
	// several things to do at once. A cost for each instruction would let any edit change a run.
	Quantum time.Duration

	kernel *Kernel
	disk   *memfs.Disk // may be nil
	clock  Clock
	step   time.Duration // of its wall clock
	lives  int
}

// uptime is the monotonic clock at the start.
const uptime = time.Hour

// NewHost adds a host with a unique name. The test's host is the client.
func (k *Kernel) NewHost(name string, isClient bool) *Host {
	h := &Host{Net: k.Net.NewHost(name, isClient), kernel: k, clock: trueClock}
	if !isClient {
		h.Quantum = sched.Magnitude(k.Queue.Stream("speed of "+name), 10*time.Microsecond, 500*time.Microsecond)
	}
	return h
}

// NewDisk gives the host's later processes a disk at an absolute path.
func (h *Host) NewDisk(dir string) *memfs.Disk {
	h.disk = h.kernel.FS.NewDisk(h.Net.Name, dir)
	h.disk.LostPower = h.Net.PowerOff
	return h.disk
}

// A Clock maps virtual time to the clocks of a host.
type Clock struct {
	Since, Base time.Duration // a virtual time, and the monotonic clock at that time
	Rate        float64
	Wall        time.Duration // the Unix time minus the monotonic clock
}

var trueClock = Clock{Base: uptime, Rate: 1, Wall: time.Duration(sched.Epoch.UnixNano()) - uptime}

func (c Clock) monotonic(now time.Duration) time.Duration {
	return c.Base + time.Duration(float64(now-c.Since)*c.Rate)
}

// virtual returns a time at which the monotonic clock has just passed a value.
func (c Clock) virtual(monotonic time.Duration) time.Duration {
	return c.Since + time.Duration(min(float64(monotonic-c.Base)/c.Rate, float64(sched.Never))) + time.Microsecond
}

// SetClock sets the sum of the steps of the host's wall clock, and the rate of all its clocks. The rate 0 is like 1, but
// also discards the time that the wall clock has gained or lost by earlier rates.
func (h *Host) SetClock(step time.Duration, rate float64) {
	now := h.kernel.Queue.Now()
	c := Clock{Since: now, Base: h.clock.monotonic(now), Rate: rate, Wall: h.clock.Wall + step - h.step}
	if rate == 0 {
		c.Rate, c.Wall = 1, trueClock.monotonic(now)+trueClock.Wall+step-c.Base
	}
	h.clock, h.step = c, step
	for _, p := range h.kernel.processes {
		if p.Host == h {
			p.Body.SetClock(c)
			p.wakePollers()
		}
	}
}
