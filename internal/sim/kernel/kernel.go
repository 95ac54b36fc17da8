//go:build linux && (amd64 || arm64)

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
	// Denied is told, during the system call, what a host has asked for and the model lacks.
	Denied func(host, what string)
	// DeniesServers has Denied told of a dial to a port on which nothing has ever listened, until there is a cluster. Among nodes
	// that is routine, but a test without any probably wants a server of the real machine.
	DeniesServers bool

	uid, gid   int
	processes  []*Process // those that live
	pids       int
	hosts      []*Host
	clusters   int
	starts     map[int64]bool         // the microseconds in which processes have started
	logs       map[string]*log        // by path
	logDirs    map[*memfs.Inode]bool  // those with the log of a node
	pipes      map[*memfs.Inode]*pipe // those that are open
	lastLogged time.Duration
	listened   []uint16 // the ports of TCP, sorted; only with DeniesServers
}

// New returns a kernel without processes. bypass calls a function whose system calls have to reach Linux.
func New(q *sched.Queue, bypass func(func())) *Kernel {
	k := &Kernel{
		Queue: q, FS: memfs.New(q, bypass), Net: netstack.New(q), Denied: func(string, string) {},
		uid: syscall.Getuid(), gid: syscall.Getgid(), pids: 100, starts: make(map[int64]bool), logs: make(map[string]*log),
		logDirs: make(map[*memfs.Inode]bool),
		pipes:   make(map[*memfs.Inode]*pipe),
	}
	for _, dir := range append(hiddenDirs, sharedMemoryDir) {
		k.FS.Install(dir, syscall.S_IFDIR|0o755, nil)
	}
	for _, name := range []string{"null", "zero", "random", "urandom"} {
		k.FS.Install("/dev/"+name, syscall.S_IFCHR|0o666, nil).Target = name
	}
	// These would differ from machine to machine.
	k.configureResolver()
	k.FS.Install("/etc/machine-id", syscall.S_IFREG|0o444, []byte("0123456789abcdef0123456789abcdef\n"))
	k.FS.Install("/etc/localtime", syscall.S_IFREG|0o644, nil) // for which package time takes UTC
	k.Net.Denied = func(h *netstack.Host, what string) { k.Denied(h.Name, what) }
	return k
}

// Processes returns the processes that have not exited, the oldest first. The result does not change.
func (k *Kernel) Processes() []*Process { return k.processes }

// RestorePower lets all hosts answer again, without starting any process.
func (k *Kernel) RestorePower() {
	for _, h := range k.hosts {
		h.Net.PowerOn()
	}
}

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

	kernel       *Kernel
	disk         *memfs.Disk // may be nil
	clock        Clock
	step         time.Duration // of its wall clock
	skew         time.Duration // see maxSkew
	incarnations int
}

// NewHost adds a host outside any cluster. The test's host is the client.
func (k *Kernel) NewHost(name string, isClient bool) *Host {
	h := &Host{Net: k.Net.NewHost(name, isClient), kernel: k, clock: k.trueClock()}
	h.skewBy(firstSkew(len(k.hosts)))
	k.hosts = append(k.hosts, h)
	if !isClient {
		h.Quantum = sched.Magnitude(k.Queue.Stream("speed of "+h.Net.Name), 10*time.Microsecond, 500*time.Microsecond)
	}
	return h
}

// NewDisk gives the host's later processes a disk at an absolute path.
func (h *Host) NewDisk(dir string) *memfs.Disk {
	h.disk = h.kernel.FS.NewDisk(h.Net.Name, dir)
	h.disk.LostPower = h.Net.PowerOff
	return h.disk
}
