//go:build linux && (amd64 || arm64)

package kernel

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"reflect"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sim/kernel/sched"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of the random programs")
	seeds     = flag.Uint64("seeds", 0, "how many random programs each test runs; 0: a few")
)

func TestMain(m *testing.M) {
	syscall.Umask(0o022) // as in a simulated process
	if seed, err := strconv.ParseUint(os.Getenv(envDiskSeed), 10, 64); err == nil {
		useDisk(linux, ".", seed, os.Stdout)
		return
	}
	m.Run()
}

// eachSeed runs a subtest for each seed, until one fails. The flag -seeds overrides count.
func eachSeed(t *testing.T, count uint64, f func(t *testing.T, seed uint64)) {
	for i := range cmp.Or(*seeds, count) {
		if !t.Run(fmt.Sprint("seed=", *firstSeed+i), func(t *testing.T) { f(t, *firstSeed+i) }) {
			return
		}
	}
}

func oneOf[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func expect[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

// sameLines fails at the first difference between two logs.
func sameLines(t *testing.T, simulated, actual string) {
	t.Helper()
	got, want := strings.Split(simulated+"\nthe end", "\n"), strings.Split(actual+"\nthe end", "\n")
	for i := range got {
		if got[i] != want[i] {
			t.Fatalf("after\n%s\nsimulated: %s\non Linux:  %s", strings.Join(got[:i], "\n"), got[i], want[i])
		}
	}
}

// A system executes system calls: Linux, or a simulated process.
type system func(trap uintptr, a Args) (int, syscall.Errno)

// linux needs pointers into the heap, which system.call ensures.
func linux(trap uintptr, a Args) (int, syscall.Errno) {
	defer runtime.KeepAlive(&a)
	word := func(i int) uintptr { return a[i].Word + uintptr(a[i].Pointer) }
	n, _, errno := syscall.Syscall6(trap, word(0), word(1), word(2), word(3), word(4), word(5))
	return int(n), errno
}

// A result is what a call has returned, or its negated errno.
type result int

func failure(errno syscall.Errno) result { return -result(errno) }

func (r result) String() string {
	if r < 0 {
		return cmp.Or(unix.ErrnoName(syscall.Errno(-r)), "Unsupported")
	}
	return strconv.Itoa(int(r))
}

// call takes integers, strings, pointers and slices. A slice becomes two arguments: its address and its length.
func (s system) call(trap uintptr, args ...any) result {
	var a Args
	list := a[:0]
	for _, arg := range args {
		switch v := reflect.ValueOf(arg); v.Kind() {
		case reflect.String:
			list = append(list, Arg{Pointer: unsafe.Pointer(must(unix.BytePtrFromString(v.String())))})
		case reflect.Pointer:
			list = append(list, Arg{Pointer: v.UnsafePointer()})
		case reflect.Slice:
			list = append(list, Arg{Pointer: v.UnsafePointer()}, Arg{Word: uintptr(v.Len())})
		default:
			list = append(list, Arg{Word: uintptr(v.Int())})
		}
	}
	n, errno := s(trap, a)
	if errno != 0 {
		return failure(errno)
	}
	return result(n)
}

// must is like call, and panics if the call fails.
func (s system) must(trap uintptr, args ...any) result {
	r := s.call(trap, args...)
	if r < 0 {
		panic(fmt.Sprintf("system call %d %v: %v", trap, args, r))
	}
	return r
}

func (s system) open(name string, flags int) result {
	return s.must(unix.SYS_OPENAT, unix.AT_FDCWD, name, flags, 0o600)
}

func (s system) write(fd result, text string) result { return s.call(unix.SYS_WRITE, fd, []byte(text)) }

// read returns the next bytes, or the name of an error.
func (s system) read(fd result) string {
	b := make([]byte, 64<<10)
	n := s.call(unix.SYS_READ, fd, b)
	if n < 0 {
		return n.String()
	}
	return string(b[:n])
}

// vectors splits a buffer in two.
func vectors(b []byte) []unix.Iovec {
	first, second := b[:len(b)/3], b[len(b)/3:]
	return []unix.Iovec{{Base: unsafe.SliceData(first), Len: uint64(len(first))}, {Base: unsafe.SliceData(second), Len: uint64(len(second))}}
}

func randomBytes(r *rand.Rand, size int) []byte {
	b := make([]byte, size)
	rand.NewChaCha8([32]byte{byte(r.Int()), byte(r.Int())}).Read(b)
	return b
}

// A fakeBody handles every signal but SIGTERM.
type fakeBody struct {
	paused  bool
	clock   Clock
	signals []syscall.Signal
}

func (b *fakeBody) SetPaused(paused bool) { b.paused = paused }
func (b *fakeBody) SetClock(c Clock)      { b.clock = c }
func (b *fakeBody) SetSeed(uint64)        {}
func (b *fakeBody) Kill()                 {}

func (b *fakeBody) Signal(s syscall.Signal) bool {
	b.signals = append(b.signals, s)
	return s != unix.SIGTERM
}

// dataDir is the working directory of simulated processes.
const dataDir = "/simulated"

func newKernel(seed uint64) *Kernel {
	k := New(sched.NewStepped(seed), func(f func()) { f() })
	k.FS.Install(dataDir, unix.S_IFDIR|0o755, nil)
	return k
}

// A node is a simulated process whose calls the test makes.
type node struct {
	system
	process *Process
	body    *fakeBody
}

func start(h *Host) node {
	body := new(fakeBody)
	p := must(h.Start(Command{Dir: dataDir, Stdout: "/dev/null", Stderr: "/dev/null"}, func(*Process, uint64) Body { return body }))
	return node{p.Call, p, body}
}
