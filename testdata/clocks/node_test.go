//go:build linux && (amd64 || arm64)

package clocks

import (
	"bytes"
	"context"
	"debug/elf"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/fault/clock/vdso"
)

type none = struct{}

//go:linkname nanotime runtime.nanotime
func nanotime() int64

// A reading is what the clocks of a process say, in nanoseconds.
type reading struct{ Wall, Monotonic int64 }

func read(context.Context, none) (reading, error) {
	return reading{time.Now().UnixNano(), nanotime()}, nil
}

var atInit = time.Now()

func readAtInit(context.Context, none) (int64, error) { return atInit.UnixNano(), nil }

// date returns the time by a new child process, in seconds.
func date(context.Context, none) (int64, error) {
	out, err := exec.Command("date", "+%s").Output()
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(strings.TrimSpace(string(out)), 10, 64)
}

func sleep(_ context.Context, d time.Duration) (none, error) {
	time.Sleep(d)
	return none{}, nil
}

// outlast says that it has begun, and then sleeps within the deadline of its call.
func outlast(ctx context.Context, d time.Duration) (none, error) {
	dist.Emit(ctx, true)
	time.Sleep(d)
	if left := must(timeLeft(ctx, none{})); left < 0 {
		return none{}, fmt.Errorf("the deadline was %v ago", -left)
	}
	return none{}, ctx.Err()
}

// timeLeft is by the clock of the node.
func timeLeft(ctx context.Context, _ none) (time.Duration, error) {
	deadline, _ := ctx.Deadline()
	return time.Until(deadline), nil
}

// expire says how a context ends that derives from that of its call.
func expire(ctx context.Context, _ none) (none, error) {
	child, cancel := context.WithCancel(ctx)
	defer cancel()
	<-child.Done()
	return none{}, child.Err()
}

// eventually needs the given time of the machine to succeed.
func eventually(ctx context.Context, d time.Duration) (none, error) {
	begin := machine(unix.CLOCK_MONOTONIC)
	dist.Eventually(dist.T(ctx), 20*time.Second, func(t testing.TB) {
		if machine(unix.CLOCK_MONOTONIC)-begin < int64(d) {
			t.Error("too early")
		}
	})
	return none{}, nil
}

func machine(id int32) int64 { return vdso.Machine(int(id)) }

var (
	spinners sync.WaitGroup
	spins    atomic.Int64
	enough   atomic.Bool
	wrong    atomic.Pointer[string]
)

// spin has threads read the clocks without a break, under a hail of signals.
func spin(context.Context, none) (none, error) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, unix.SIGUSR1)
	spinners.Go(func() {
		for !enough.Load() {
			unix.Kill(os.Getpid(), unix.SIGUSR1)
			<-signals // none may get lost
		}
	})
	var latest atomic.Int64 // of any thread
	for range 2 {
		spinners.Go(func() {
			for !enough.Load() {
				before := latest.Load()
				now := nanotime()
				if off := time.Duration(time.Now().UnixNano() - atInit.UnixNano()); now < before || off.Abs() > 240*time.Hour {
					wrong.Store(new(fmt.Sprintf("the monotonic clock moved by %v, the wall clock is off by %v", time.Duration(now-before), off)))
				}
				latest.Store(now)
				spins.Add(1)
			}
		})
	}
	for spins.Load() == 0 {
		runtime.Gosched()
	}
	return none{}, nil
}

func stopSpinning(ctx context.Context, _ none) (none, error) {
	enough.Store(true)
	spinners.Wait()
	if text := wrong.Load(); text != nil {
		dist.T(ctx).Error(*text)
	}
	return none{}, nil
}

func spinsAddress(context.Context, none) (int64, error) {
	return int64(uintptr(unsafe.Pointer(&spins))), nil
}

var functions = make(map[string]uintptr) // of the vDSO

// findFunctions has to come before the patch, which may overwrite the section headers.
func findFunctions(context.Context, none) (none, error) {
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		return none{}, err
	}
	var begin, end uintptr
	for line := range strings.Lines(string(maps)) {
		if strings.Contains(line, "[vdso]") {
			fmt.Sscanf(line, "%x-%x", &begin, &end)
		}
	}
	f, err := elf.NewFile(bytes.NewReader(unsafe.Slice((*byte)(unsafe.Add(nil, begin)), end-begin)))
	if err != nil {
		return none{}, err
	}
	symbols, err := f.DynamicSymbols()
	for _, s := range symbols {
		functions[strings.TrimPrefix(strings.TrimPrefix(s.Name, "__vdso_"), "__kernel_")] = begin + uintptr(s.Value)
	}
	return none{}, err
}

var result, zone [2]int64 // not on a stack, which may move

// compareFunctions calls the vDSO as libc does, and compares each answer with those of the precise
// clock before and after.
func compareFunctions(ctx context.Context, _ none) (none, error) {
	t := dist.T(ctx)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	out := uintptr(unsafe.Pointer(&result))
	vdso := func(name string, a, b uintptr) int64 {
		all, before := unix.Sigset_t{Val: [16]uint64{^uint64(0)}}, unix.Sigset_t{}
		unix.PthreadSigmask(unix.SIG_SETMASK, &all, &before)
		defer unix.PthreadSigmask(unix.SIG_SETMASK, &before, nil)
		result = [2]int64{}
		return call(functions[name], a, b)
	}
	gettime := func(id uintptr) func() int64 {
		return func() int64 { return int64(int32(vdso("clock_gettime", id, out))) + result[0]*1e9 + result[1] }
	}
	between := func(name string, precise func() int64, slack time.Duration, f func() int64) {
		if before, got, after := precise(), f(), precise(); got < before-int64(slack) || got > after+int64(slack) {
			t.Errorf("%s is %d, want %d to %d", name, got, before, after)
		}
	}
	wall := func() int64 { return time.Now().UnixNano() }
	between("CLOCK_REALTIME_COARSE", wall, 0, gettime(unix.CLOCK_REALTIME_COARSE))
	between("CLOCK_MONOTONIC_COARSE", nanotime, 0, gettime(unix.CLOCK_MONOTONIC_COARSE))
	between("CLOCK_TAI", wall, time.Minute, gettime(unix.CLOCK_TAI))
	for _, id := range []int32{unix.CLOCK_BOOTTIME, unix.CLOCK_MONOTONIC_RAW} {
		apart := machine(id) - machine(unix.CLOCK_MONOTONIC)
		between(fmt.Sprint("clock ", id), func() int64 { return nanotime() + apart }, 10*time.Second, gettime(uintptr(id)))
	}
	between("CPU time", func() int64 { return machine(unix.CLOCK_PROCESS_CPUTIME_ID) }, time.Second, gettime(unix.CLOCK_PROCESS_CPUTIME_ID))
	for _, tz := range []uintptr{0, uintptr(unsafe.Pointer(&zone))} {
		zone[0] = -1
		between("gettimeofday", wall, time.Microsecond, func() int64 { return vdso("gettimeofday", out, tz) + result[0]*1e9 + result[1]*1e3 })
		if status := vdso("gettimeofday", 0, tz); status != 0 || (zone[0] == -1) != (tz == 0) {
			t.Errorf("gettimeofday(NULL, %#x) is %d, with the zone %x", tz, status, zone[0])
		}
	}
	if functions["time"] != 0 {
		between("time(NULL)", wall, time.Second, func() int64 { return vdso("time", 0, 0) * 1e9 })
		between("time(&t)", wall, time.Second, func() int64 { vdso("time", out, 0); return result[0] * 1e9 })
	}
	if status := int32(vdso("clock_gettime", 1000, out)); status != -int32(unix.EINVAL) {
		t.Errorf("an unknown clock gives %d", status)
	}
	return none{}, nil
}

func forbidTracing(context.Context, none) (none, error) {
	return none{}, unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0)
}

// runUnreadable runs a program that its user cannot read, which makes it not dumpable.
func runUnreadable(ctx context.Context, _ none) (none, error) {
	path, err := exec.LookPath("date")
	if err != nil {
		return none{}, err
	}
	program, err := os.ReadFile(path)
	if err != nil {
		return none{}, err
	}
	path = dist.T(ctx).TempDir() + "/date"
	if err := os.WriteFile(path, program, 0o100); err != nil {
		return none{}, err
	}
	return none{}, exec.Command(path).Run()
}
