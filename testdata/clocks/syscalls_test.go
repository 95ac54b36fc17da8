//go:build linux && (amd64 || arm64)

package clocks

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/sys/procfs"
)

var runtimes = flag.Bool("runtimes", false, "run TestRuntimes, which needs python3, java and node")

//dist:nodes=1
func TestSystemCalls(t *testing.T) { wantOneClock(t, dist.Require(t).Node(0)) }

// The filter that traces the node's connections has the one listener, and is no sandbox.
//
//dist:nodes=2 ports=unused
func TestSystemCallsWithNetwork(t *testing.T) {
	c := dist.Require(t)
	c.Isolate(c.Node(0))
	wantOneClock(t, c.Node(0))
}

// A disk has a seccomp filter, too, which is no sandbox.
//
//dist:nodes=1
func TestSystemCallsWithDisk(t *testing.T) {
	if err := volume.Try(); err != nil {
		t.Skip(err)
	}
	n := dist.Require(t).Node(0)
	wantOneClock(t, n)
	n.PowerOff(t.Context())
	n.Restart(t.Context())
	wantOneClock(t, n)
}

//dist:nodes=1
func TestSandbox(t *testing.T) {
	for name, action := range map[string]uint32{"kills": unix.SECCOMP_RET_KILL_PROCESS, "after a step": unix.SECCOMP_RET_TRAP} {
		t.Run(name, func(t *testing.T) {
			n := dist.Require(t).Node(0)
			if action == unix.SECCOMP_RET_TRAP {
				n.Clock().Step(time.Second)
				n.Restart(t.Context())
			}
			must(dist.Call(t.Context(), n, sandbox, action))
			wantOneClock(t, n)
		})
	}
}

func wantOneClock(t *testing.T, n *dist.Node) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	clock := n.Clock()
	for _, change := range []func(){
		func() { clock.Step(day) },
		func() { clock.Step(-2 * day) },
		func() { clock.Rate(1000); must(dist.Call(ctx, n, sleep, 10*time.Second)); clock.Rate(0.5) },
		func() { clock.Heal() }, // the monotonic clock stays ahead
	} {
		change()
		must(dist.Call(ctx, n, useSystemCalls, none{}))
	}
}

// Waits that are in progress end when the clock jumps past their deadline, and only then.
//
//dist:nodes=1
func TestWaitsFollowSteps(t *testing.T) {
	n := dist.Require(t).Node(0)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	must(dist.Call(ctx, n, beginWaits, time.Hour))
	n.Pause() // after which the kernel no longer says which call it continues
	n.Resume()
	n.Clock().Step(-day)
	n.Clock().Step(day + 2*time.Hour)
	must(dist.Call(ctx, n, endWaits, none{}))

	n.Clock().Step(-day)
	must(dist.Call(ctx, n, beginWaits, time.Hour))
	n.Clock().Heal()
	must(dist.Call(ctx, n, endWaits, none{}))
}

// The tracer ends with the node's first process. The filtered calls of a child must not fail before it is killed.
//
//dist:nodes=1
func TestChildAtExit(t *testing.T) {
	n := dist.Require(t).Node(0)
	n.Clock().Step(day)
	must(dist.Call(t.Context(), n, startWaiter, none{}))
	n.Stop(t.Context())
	if log := must(os.ReadFile(n.Log())); len(log) > 0 {
		t.Errorf("the child has printed %.200s", log)
	}
}

func startWaiter(context.Context, none) (none, error) {
	cmd := exec.Command(must(os.Executable()))
	cmd.Env, cmd.Stderr = []string{"WAITER=1"}, os.Stderr
	out := must(cmd.StdoutPipe())
	if err := cmd.Start(); err != nil {
		return none{}, err
	}
	_, err := out.Read(make([]byte, 1))
	return none{}, err
}

func init() {
	if os.Getenv("WAITER") == "" {
		return
	}
	for fmt.Println("waiting"); ; {
		if err := futexWait(unix.CLOCK_REALTIME, &unix.Timespec{Sec: 1}); err == unix.ENOSYS {
			fmt.Fprintln(os.Stderr, err)
		}
	}
}

// Python sleeps on unless its main thread gets the signal.
//
//dist:nodes=1 program=threads
func TestStopSignal(t *testing.T) {
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip(err)
	}
	n := dist.Require(t).Node(0)
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if stat := must(os.ReadFile(procfs.ThreadFile(n.PID(), n.PID(), "stat"))); !strings.Contains(string(stat), ") S ") {
			t.Error("it does not sleep yet")
		}
	})
	n.Clock().Step(day)
	n.Stop(t.Context())
}

// Package e2e checks that the summary names the limits once.
//
//dist:nodes=1
func TestSearch(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		n := dist.Require(t).Node(0)
		n.Clock().Step(day)
		n.Clock().Step(day)
	})
}

// Each program prints whether its waits of 20 ms end on time by its own clock.
//
//dist:nodes=1 program=ticker timeout=1m
func TestRuntimes(t *testing.T) {
	if !*runtimes {
		t.Skip("this takes -runtimes")
	}
	for _, program := range []string{"python3", "java", "node"} {
		t.Run(program, func(t *testing.T) {
			if _, err := exec.LookPath(program); err != nil {
				t.Skip(err)
			}
			n := dist.Require(t).Node(0)
			n.RestartAs(t.Context(), program)
			for i, step := range []time.Duration{day, day, -4 * day} {
				if n.Clock().Step(step); i > 0 { // a wait in progress would rightly last for days
					n.Restart(t.Context())
				}
				from := len(must(os.ReadFile(n.Log())))
				dist.Eventually(t, 30*time.Second, func(t testing.TB) {
					if log := string(must(os.ReadFile(n.Log()))[from:]); strings.Count(log, "on time") < 3 || strings.Contains(log, "early") {
						t.Errorf("after a step of %v it has printed:\n%.200s", step, log)
					}
				})
			}
		})
	}
}

// A wait returns when a clock has reached a deadline.
type wait struct {
	name  string
	clock int32
	armed bool // it keeps its duration if the clock changes
	until func(clock int32, at *unix.Timespec) error
}

var waits = []wait{
	{"futex", unix.CLOCK_REALTIME, false, futexWait},
	{"futex", unix.CLOCK_MONOTONIC, false, futexWait},
	{"futex_waitv", unix.CLOCK_REALTIME, false, futexWaitv},
	{"futex_wait", unix.CLOCK_REALTIME, false, futexWait2},
	{"FUTEX_LOCK_PI", unix.CLOCK_REALTIME, false, futexLock},
	{"clock_nanosleep", unix.CLOCK_REALTIME, false, nanosleep},
	{"clock_nanosleep", unix.CLOCK_TAI, false, nanosleep},
	{"clock_nanosleep", unix.CLOCK_BOOTTIME, false, nanosleep},
	{"mq_timedreceive", unix.CLOCK_REALTIME, false, receive},
	{"timerfd", unix.CLOCK_REALTIME, true, timerfd},
	{"timerfd", unix.CLOCK_MONOTONIC, true, timerfd},
	{"timer_settime", unix.CLOCK_REALTIME, true, posixTimer},
	{"timer_settime", unix.CLOCK_MONOTONIC, true, posixTimer},
}

// now is by the vDSO, as far as Go reads it.
func now(clock int32) int64 {
	switch clock {
	case unix.CLOCK_REALTIME:
		return time.Now().UnixNano()
	case unix.CLOCK_MONOTONIC:
		return nanotime()
	}
	var ts unix.Timespec
	unix.ClockGettime(clock, &ts)
	return ts.Nano()
}

func (w wait) check(deadline int64) error {
	at := unix.NsecToTimespec(deadline)
	err := error(unix.EINTR)
	for err == unix.EINTR {
		err = w.until(w.clock, &at)
	}
	switch early := deadline - now(w.clock); {
	case err == unix.ENOSYS: // this kernel lacks the call
	case err != nil && err != unix.ETIMEDOUT:
		return fmt.Errorf("%s on clock %d: %w", w.name, w.clock, err)
	case early > 0 || at.Nano() != deadline:
		return fmt.Errorf("%s on clock %d has returned %v early, and moved its argument by %d", w.name, w.clock, time.Duration(early), at.Nano()-deadline)
	}
	return nil
}

func errorOf(_, _ uintptr, errno unix.Errno) error {
	if errno == 0 {
		return nil
	}
	return errno
}

const futexPrivate = 128

var futexWord uint32

func futexWait(clock int32, at *unix.Timespec) error {
	op := uintptr(9 | futexPrivate) // FUTEX_WAIT_BITSET, as by pthread_cond_timedwait and sem_timedwait
	if clock == unix.CLOCK_REALTIME {
		op |= 256
	}
	return errorOf(unix.Syscall6(unix.SYS_FUTEX, uintptr(unsafe.Pointer(&futexWord)), op, 0, uintptr(unsafe.Pointer(at)), 0, math.MaxUint32))
}

func futexWaitv(clock int32, at *unix.Timespec) error {
	waiter := [3]uint64{0, uint64(uintptr(unsafe.Pointer(&futexWord))), 2 | futexPrivate}
	return errorOf(unix.Syscall6(unix.SYS_FUTEX_WAITV, uintptr(unsafe.Pointer(&waiter)), 1, 0, uintptr(unsafe.Pointer(at)), uintptr(clock), 0))
}

func futexWait2(clock int32, at *unix.Timespec) error {
	return errorOf(unix.Syscall6(unix.SYS_FUTEX_WAIT, uintptr(unsafe.Pointer(&futexWord)), 0, math.MaxUint32, 2|futexPrivate, uintptr(unsafe.Pointer(at)), uintptr(clock)))
}

// idleThread returns the id of a thread that does nothing.
var idleThread = sync.OnceValue(func() int {
	id := make(chan int)
	go func() {
		runtime.LockOSThread()
		id <- unix.Gettid()
		select {}
	}()
	return <-id
})

func futexLock(_ int32, at *unix.Timespec) error {
	owner := uint32(idleThread())
	return errorOf(unix.Syscall6(unix.SYS_FUTEX, uintptr(unsafe.Pointer(&owner)), 6|futexPrivate, 0, uintptr(unsafe.Pointer(at)), 0, 0))
}

func nanosleep(clock int32, at *unix.Timespec) error {
	return unix.ClockNanosleep(clock, unix.TIMER_ABSTIME, at, nil)
}

func receive(_ int32, at *unix.Timespec) error {
	name := must(unix.BytePtrFromString(fmt.Sprint("dist-clocks-", os.Getpid())))
	attr := [8]int64{1: 1, 2: 1} // room for one message of one byte
	fd, _, errno := unix.Syscall6(unix.SYS_MQ_OPEN, uintptr(unsafe.Pointer(name)), unix.O_RDONLY|unix.O_CREAT, 0o600, uintptr(unsafe.Pointer(&attr)), 0, 0)
	if errno != 0 {
		return errno
	}
	defer unix.Close(int(fd))
	unix.Syscall(unix.SYS_MQ_UNLINK, uintptr(unsafe.Pointer(name)), 0, 0)
	return errorOf(unix.Syscall6(unix.SYS_MQ_TIMEDRECEIVE, fd, uintptr(unsafe.Pointer(new(byte))), 1, 0, uintptr(unsafe.Pointer(at)), 0))
}

func timerfd(clock int32, at *unix.Timespec) error {
	fd := must(unix.TimerfdCreate(int(clock), 0))
	defer unix.Close(fd)
	setting, got := unix.ItimerSpec{Interval: unix.Timespec{Sec: 7}, Value: *at}, unix.ItimerSpec{}
	if err := unix.TimerfdSettime(fd, unix.TFD_TIMER_ABSTIME, &setting, nil); err != nil {
		return err
	}
	if unix.TimerfdGettime(fd, &got); got.Interval != setting.Interval {
		return fmt.Errorf("the interval is %v", got.Interval)
	}
	_, err := unix.Read(fd, make([]byte, 8))
	return err
}

func posixTimer(clock int32, at *unix.Timespec) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	const signal, toThread = 40, 4
	set, before := unix.Sigset_t{Val: [16]uint64{1 << (signal - 1)}}, unix.Sigset_t{}
	unix.PthreadSigmask(unix.SIG_BLOCK, &set, &before)
	defer unix.PthreadSigmask(unix.SIG_SETMASK, &before, nil)
	event, id := [16]int32{2: signal, 3: toThread, 4: int32(unix.Gettid())}, int32(0)
	if err := errorOf(unix.Syscall(unix.SYS_TIMER_CREATE, uintptr(clock), uintptr(unsafe.Pointer(&event)), uintptr(unsafe.Pointer(&id)))); err != nil {
		return err
	}
	defer unix.Syscall(unix.SYS_TIMER_DELETE, uintptr(id), 0, 0)
	err := errorOf(unix.Syscall6(unix.SYS_TIMER_SETTIME, uintptr(id), unix.TIMER_ABSTIME, uintptr(unsafe.Pointer(&unix.ItimerSpec{Value: *at})), 0, 0, 0))
	for again := err == nil; again; again = err == unix.EINTR {
		err = errorOf(unix.Syscall6(unix.SYS_RT_SIGTIMEDWAIT, uintptr(unsafe.Pointer(&set)), 0, 0, 8, 0, 0))
	}
	return err
}

// useSystemCalls compares what the kernel says and does with the clocks of the vDSO.
func useSystemCalls(ctx context.Context, _ none) (none, error) {
	t := dist.T(ctx)
	between := func(name string, clock int32, slack time.Duration, read func() int64) {
		if before, got, after := now(clock), read(), now(clock); got < before-int64(slack) || got > after+int64(slack) {
			t.Errorf("%s is off by %v", name, time.Duration(got-after))
		}
	}
	gettime := func(id int32) func() int64 {
		return func() int64 { var ts unix.Timespec; unix.ClockGettime(id, &ts); return ts.Nano() }
	}
	between("CLOCK_REALTIME", unix.CLOCK_REALTIME, 0, gettime(unix.CLOCK_REALTIME))
	between("CLOCK_MONOTONIC", unix.CLOCK_MONOTONIC, 0, gettime(unix.CLOCK_MONOTONIC))
	between("CLOCK_REALTIME_COARSE", unix.CLOCK_REALTIME, 5*time.Second, gettime(unix.CLOCK_REALTIME_COARSE))
	between("CLOCK_MONOTONIC_COARSE", unix.CLOCK_MONOTONIC, 5*time.Second, gettime(unix.CLOCK_MONOTONIC_COARSE))
	between("CLOCK_TAI", unix.CLOCK_REALTIME, time.Minute, gettime(unix.CLOCK_TAI))
	for _, id := range []int32{unix.CLOCK_BOOTTIME, unix.CLOCK_MONOTONIC_RAW} {
		apart := machine(id) - machine(unix.CLOCK_MONOTONIC)
		between(fmt.Sprint("clock ", id), unix.CLOCK_MONOTONIC, 5*time.Second, func() int64 { return gettime(id)() - apart })
	}
	between("gettimeofday", unix.CLOCK_REALTIME, time.Microsecond, func() int64 {
		var tv unix.Timeval
		unix.Syscall(unix.SYS_GETTIMEOFDAY, uintptr(unsafe.Pointer(&tv)), 0, 0)
		return tv.Nano()
	})
	for name, adjtime := range map[string]func(*unix.Timex) (int, error){
		"adjtimex": unix.Adjtimex, "clock_adjtime": func(x *unix.Timex) (int, error) { return unix.ClockAdjtime(unix.CLOCK_REALTIME, x) },
	} {
		between(name, unix.CLOCK_REALTIME, time.Microsecond, func() int64 {
			var x unix.Timex // which asks to change nothing
			if adjtime(&x); x.Status&unix.STA_NANO != 0 {
				return x.Time.Sec*1e9 + x.Time.Usec
			}
			return x.Time.Nano()
		})
	}
	if runtime.GOARCH == "amd64" {
		const sysTime = 201
		between("time(NULL)", unix.CLOCK_REALTIME, 5*time.Second, func() int64 { s, _, _ := unix.Syscall(sysTime, 0, 0, 0); return int64(s) * 1e9 })
		between("time(&t)", unix.CLOCK_REALTIME, 5*time.Second, func() (s int64) { unix.Syscall(sysTime, uintptr(unsafe.Pointer(&s)), 0, 0); return s * 1e9 })
	}

	var wg sync.WaitGroup
	for _, w := range waits {
		wg.Go(func() {
			if err := errors.Join(w.check(now(w.clock)+int64(5*time.Millisecond)), w.check(1)); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()

	for _, bad := range []struct{ got, want error }{
		{nanosleep(unix.CLOCK_REALTIME, &unix.Timespec{Sec: 1, Nsec: 1e9}), unix.EINVAL},
		{nanosleep(unix.CLOCK_REALTIME, &unix.Timespec{Sec: -1}), unix.EINVAL},
		{errorOf(unix.Syscall6(unix.SYS_CLOCK_NANOSLEEP, unix.CLOCK_REALTIME, unix.TIMER_ABSTIME, 8, 0, 0, 0)), unix.EFAULT},
		{errorOf(unix.Syscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_REALTIME, 8, 0)), unix.EFAULT},
		{unix.TimerfdSettime(-1, unix.TFD_TIMER_ABSTIME, new(unix.ItimerSpec), nil), unix.EBADF},
		{unix.TimerfdSettime(1, unix.TFD_TIMER_ABSTIME, new(unix.ItimerSpec), nil), unix.EINVAL},
	} {
		if bad.got != bad.want {
			t.Errorf("a bad argument gives %v, want %v", bad.got, bad.want)
		}
	}
	return none{}, nil
}

var waiting []chan error

// beginWaits returns when a thread sleeps in each kind of wait that follows a step.
func beginWaits(ctx context.Context, d time.Duration) (none, error) {
	idleThread()
	for _, w := range waits {
		if w.armed || w.clock != unix.CLOCK_REALTIME && w.clock != unix.CLOCK_TAI {
			continue
		}
		thread, ended := make(chan int, 1), make(chan error, 1)
		waiting = append(waiting, ended)
		go func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			deadline := now(w.clock) + int64(d)
			thread <- unix.Gettid()
			ended <- w.check(deadline)
		}()
		stat := procfs.ThreadFile(os.Getpid(), <-thread, "stat")
		for len(ended) == 0 && !strings.Contains(string(must(os.ReadFile(stat))), ") S ") {
			runtime.Gosched()
		}
	}
	return none{}, nil
}

func endWaits(context.Context, none) (_ none, err error) {
	for _, ended := range waiting {
		err = errors.Join(err, <-ended)
	}
	waiting = nil
	return none{}, err
}

// sandbox answers all further attempts to install a seccomp filter with an action.
func sandbox(_ context.Context, action uint32) (none, error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_SECCOMP, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: action},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
	const flags = unix.SECCOMP_FILTER_FLAG_TSYNC | unix.SECCOMP_FILTER_FLAG_TSYNC_ESRCH
	return none{}, errorOf(unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&unix.SockFprog{Len: 4, Filter: &filter[0]}))))
}
