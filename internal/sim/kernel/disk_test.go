//go:build linux && (amd64 || arm64)

package kernel

import (
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	_ "github.com/distkit/dist/internal/cluster/disk/fusefs" // serves real volumes
	"github.com/distkit/dist/internal/cluster/disk/volume"
)

// envDiskSeed makes the test binary call useDisk in its working directory.
const envDiskSeed = "DIST_TEST_DISK_SEED"

// A variant is a kind of program. The seed of a program selects it.
type variant uint64

const (
	plain      variant = iota
	allocating         // a real disk's counts of lost bytes depend on which reserved blocks Linux has cached
	linking            // a disk may know a file by any of its names
	variants
)

func variantOf(seed uint64) variant { return variant(seed) % variants }

// useDisk is the program of a node.
func useDisk(s system, dir string, seed uint64, log io.Writer) {
	verbs := strings.Fields(`open open open mkdir unlink rmdir rename rename symlink chmod chown syncdir
		write write write write write write write write truncate truncate fsync fdatasync close map`)
	extra := [...]string{plain: "write", allocating: "allocate", linking: "link"}[variantOf(seed)]
	verbs = append(verbs, extra, extra)
	p := newFileProgram(s, dir, seed)
	p.onDisk = true
	for range 10 + p.random.IntN(60) {
		io.WriteString(log, p.step(oneOf(p.random, verbs...)))
	}
}

// runReal runs useDisk in a process on a FUSE disk, until it exits or a trigger kills it.
func runReal(t *testing.T, v *volume.Volume, seed uint64, log io.Writer) {
	cmd := exec.Command("/proc/self/exe")
	cmd.Dir, cmd.Stdout, cmd.Stderr = v.Dir(), log, log
	cmd.Env = append(os.Environ(), fmt.Sprint(envDiskSeed, "=", seed), "GORACE=atexit_sleep_ms=0")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	started := must(v.Prepare(cmd))
	if err := cmd.Start(); err != nil {
		started.Cancel()
		t.Fatal(err)
	}
	err := started.Run()
	if err != nil {
		cmd.Process.Kill()
	}
	cmd.Wait() // any failure shows in the log
	started.Release()
	expect(t, "run on a real disk", cmp.Or(err, v.Await()), nil)
}

// runSimulated is like runReal.
func runSimulated(h *Host, seed uint64, log io.Writer) {
	p, done := start(h).process, make(chan struct{})
	go func() {
		defer close(done)
		useDisk(func(trap uintptr, a Args) (n int, errno syscall.Errno) {
			if !p.Exited() {
				n, errno = p.Call(trap, a)
			}
			if p.Exited() {
				runtime.Goexit()
			}
			return n, errno
		}, ".", seed, log)
	}()
	<-done
	p.Exit(0)
}

// crashRepeatedly runs programs under random faults, and describes what each power failure leaves.
func crashRepeatedly(t *testing.T, v *volume.Volume, s system, seed uint64, run func(seed uint64, log io.Writer)) string {
	defer v.Close()
	r, log := rand.New(rand.NewPCG(seed, 1)), new(strings.Builder)
	kind, patterns := variantOf(seed), []string{"", "a", "b"}
	reports, points := io.Writer(log), io.Writer(log)
	if kind != plain {
		reports = io.Discard
	}
	if kind == linking {
		points, patterns = io.Discard, patterns[:1]
	}
	for round := range 3 {
		faults := slices.DeleteFunc([]volume.Fault{
			{ID: 10*round + 2, Ops: volume.Sync, Errno: unix.EIO, Files: oneOf(r, patterns...)},
			{ID: 10*round + 3, Ops: oneOf(r, volume.Write, volume.Write|volume.Sync), At: 1 + r.Int64N(40), PowerOff: r.IntN(2) == 0, Seed: r.Uint64()},
		}, func(volume.Fault) bool { return r.IntN(2) == 0 })
		if seed%2 == 0 && kind != linking {
			faults = append(faults, volume.Fault{ID: 10*round + 1, Reorder: true})
		}
		expect(t, "SetFaults", v.SetFaults(faults), nil)
		fmt.Fprintf(log, "faults %+v\n", faults)
		run(seed+uint64(variants)*uint64(r.Uint32()), log)
		fmt.Fprintf(points, "points %q\n", must(v.Points()))
		for _, c := range v.Crashes() {
			fmt.Fprintln(points, "crash", c.Point, c.Reason(), c.Err)
			fmt.Fprintln(reports, c.Lost)
		}
		v.ForgetCrashes()
		if r.IntN(4) > 0 || round == 2 { // otherwise the next program inherits the unsynced changes
			fmt.Fprintln(reports, "power failure:", must(v.PowerOff(r.Uint64())))
			log.WriteString(s.tree(v.Dir(), ""))
		}
		for _, f := range faults {
			fmt.Fprintln(log, "hits", f.ID, must(v.Hits(f.ID)))
		}
	}
	return log.String()
}

func TestDiskAgainstFUSE(t *testing.T) {
	if err := volume.Try(); err != nil {
		t.Skip(err)
	}
	eachSeed(t, 6, func(t *testing.T, seed uint64) {
		k := newKernel(seed)
		h, outside := k.NewHost("a", false), start(k.NewHost("the test", true))
		simulated, actual := volume.Served(dataDir, h.NewDisk(dataDir).Answer), volume.New(t.TempDir())
		sameLines(t,
			crashRepeatedly(t, simulated, outside.system, seed, func(seed uint64, log io.Writer) { runSimulated(h, seed, log) }),
			crashRepeatedly(t, actual, linux, seed, func(seed uint64, log io.Writer) { runReal(t, actual, seed, log) }))
	})
}

// startOnDisk starts a process in a directory of its own, and opens a file there.
func startOnDisk(k *Kernel, name string) (n node, v *volume.Volume, fd result) {
	h, dir := k.NewHost(name, false), dataDir+"/"+name
	k.FS.Install(dir, unix.S_IFDIR|0o755, nil)
	v = volume.Served(dir, h.NewDisk(dir).Answer)
	n = start(h)
	return n, v, n.open(name+"/file", unix.O_CREAT|unix.O_RDWR)
}

func TestDisksDrawIndependently(t *testing.T) {
	syncTime := func(ours, theirs int) (took time.Duration) {
		k := newKernel(1)
		a, _, fd := startOnDisk(k, "a")
		b, _, other := startOnDisk(k, "b")
		for range theirs {
			b.must(unix.SYS_FSYNC, other)
		}
		for range ours {
			before := k.Queue.Now()
			a.must(unix.SYS_FSYNC, fd)
			took = k.Queue.Now() - before
		}
		return took
	}
	expect(t, "after syncs of another disk", syncTime(1, 3), syncTime(1, 0))
	if syncTime(2, 0) == syncTime(1, 0) {
		t.Error("the time of a sync does not vary")
	}
}

func TestSlowAndFullDisk(t *testing.T) {
	k := newKernel(1)
	n, v, fd := startOnDisk(k, "a")
	n.must(unix.SYS_FALLOCATE, fd, 0, 0, 4096)
	v.SetFaults([]volume.Fault{{Full: true}, {Ops: volume.Sync, Delay: time.Hour}})
	expect(t, "write to reserved space", n.write(fd, strings.Repeat("x", 4096)), 4096)
	expect(t, "write beyond it", n.write(fd, "x"), failure(unix.ENOSPC))
	k.Queue.At(time.Minute, func() { v.SetFaults(nil) })
	n.must(unix.SYS_FSYNC, fd)
	expect(t, "the end of a stalled sync", k.Queue.Now(), time.Minute)
}

func TestMappedStoresMeetFaults(t *testing.T) {
	for _, c := range []struct {
		fault volume.Fault
		errno syscall.Errno
		left  string
	}{{volume.Fault{Full: true}, unix.ENOSPC, "x"}, {volume.Fault{Ops: volume.Write, Errno: unix.EIO}, unix.EIO, "\x00"}} {
		n, v, fd := startOnDisk(newKernel(1), "a")
		n.must(unix.SYS_FTRUNCATE, fd, 1)
		addr := n.must(unix.SYS_MMAP, 0, 1, unix.PROT_WRITE, unix.MAP_SHARED, fd, 0)
		v.SetFaults([]volume.Fault{c.fault})
		*at[byte](Arg{Word: uintptr(addr)}) = 'x'
		expect(t, "msync", n.call(unix.SYS_MSYNC, addr, 1, unix.MS_SYNC), failure(c.errno))
		expect(t, "the next msync", n.call(unix.SYS_MSYNC, addr, 1, unix.MS_SYNC), 0)
		n.process.Exit(0)
		must(v.PowerOff(0))
		n = start(n.process.Host)
		expect(t, "contents", n.read(n.open("a/file", 0)), c.left)
	}
}

func TestFileMovedBetweenDisks(t *testing.T) {
	k := newKernel(1)
	a, first, fd := startOnDisk(k, "a")
	b, second, _ := startOnDisk(k, "b")
	a.write(fd, "old")
	a.process.Exit(0)
	test := start(k.NewHost("the test", true))
	test.must(unix.SYS_RENAMEAT, unix.AT_FDCWD, "a/file", unix.AT_FDCWD, "b/moved")
	b.write(b.open("b/moved", unix.O_RDWR), "new")
	b.process.Exit(0)
	must(first.PowerOff(0))
	must(second.PowerOff(0))
	expect(t, "contents", test.read(test.open("b/moved", 0)), "old")
}
