package clock

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"time"
	"unsafe"

	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/launcher"
	"github.com/distkit/dist/internal/sys/procfs"
	"golang.org/x/sys/unix"
)

// A tracer follows the processes of a node until its first process exits. Linux ties tracees to one thread, so the work is done
// on a dedicated thread, whose exit detaches all remaining tracees. The methods that a Clock calls work on a nil or finished
// tracer, which stands for a node that is down.
type tracer struct {
	clock    *Clock
	first    int
	requests chan func()
	done     chan struct{}

	// Only the tracer's thread uses these.
	sigchld   chan os.Signal
	threads   map[int]*thread
	processes map[int]*process
	serving   bool // attach has succeeded
	ended     bool
	inherited int  // how many seccomp filters the node has started with
	filters   int  // for how many lists of timeCalls each thread needs a filter
	allCalls  bool // every system call stops instead
}

// A thread is a tracee.
type thread struct {
	id      int
	process *process

	held      bool // it is in a ptrace stop, and waits for the tracer
	event     int  // PTRACE_EVENT_* of that stop; 0 if a signal is about to be delivered
	signal    unix.Signal
	listening bool // it was left in a stop by SIGSTOP or the like

	filters  int          // see tracer
	stepping bool         // it has to stop at the next entry or exit of a system call
	call     *translation // may be nil
	detour   *detour      // may be nil
}

// atSyscall reports whether a thread that is held is at the entry or the exit of a system call.
func (th *thread) atSyscall() bool {
	return th.event == unix.PTRACE_EVENT_SECCOMP || th.signal == unix.SIGTRAP|0x80 // by PTRACE_O_TRACESYSGOOD
}

// trace attaches to a node, and returns when its processes have the clock.
func trace(c *Clock, first int, netTraced bool) (*tracer, error) {
	t := &tracer{
		clock: c, first: first, requests: make(chan func()), done: make(chan struct{}),
		sigchld: make(chan os.Signal, 1), threads: make(map[int]*thread), processes: make(map[int]*process),
	}
	attached := make(chan error)
	go launcher.OnDisposableThread(func() {
		signal.Notify(t.sigchld, unix.SIGCHLD)
		defer signal.Stop(t.sigchld)
		defer close(t.done)
		if t.inherited = statusOf(unix.Gettid(), "Seccomp_filters:"); netTraced {
			t.inherited++
		}
		err := t.attach()
		attached <- err
		if err == nil {
			t.serve()
		}
		t.end()
	})
	return t, <-attached
}

func (t *tracer) serve() {
	// In case the test disables the SIGCHLD notification with signal.Reset.
	fallback := time.NewTicker(100 * time.Millisecond)
	defer fallback.Stop()
	for t.serving = true; !t.ended; {
		select {
		case f := <-t.requests:
			f()
		case <-t.sigchld:
		case <-fallback.C:
		}
		t.catchUp()
	}
}

// catchUp resumes all tracees that are waiting for the tracer. An error has no caller to go to, so it is kept for the end of the
// test.
func (t *tracer) catchUp() {
	t.collect()
	if err := t.release(); err != nil {
		t.bypassed(err)
	}
}

func (t *tracer) bypassed(err error) {
	t.clock.note(func(s *Status) { s.Bypassed = cmp.Or(s.Bypassed, err.Error()) })
}

// do runs f on the tracer's thread, and reports false if the node is down.
func (t *tracer) do(f func()) bool {
	if t == nil {
		return false
	}
	finished := make(chan struct{})
	select {
	case t.requests <- func() { defer close(finished); t.catchUp(); f() }:
		<-finished
		return true
	case <-t.done:
		return false
	}
}

func (t *tracer) follows(first int) (ok bool) {
	t.do(func() { ok = t.first == first && !t.ended })
	return ok
}

// whileStopped calls change, which moves the timeline to a rate, while no thread is in user mode.
func (t *tracer) whileStopped(rate float64, change func() error) (err error) {
	up := t.do(func() {
		anyGo := t.ended
		for _, p := range t.processes {
			anyGo = anyGo || p.isGo
		}
		if err = admits(rate, anyGo); err != nil {
			return
		}
		if err = t.stop(); err == nil {
			err = change()
		}
		err = cmp.Or(err, t.release())
	})
	if up {
		return err
	}
	if err := admits(rate, true); err != nil {
		return err
	}
	return change()
}

func (t *tracer) paused() (paused bool) {
	t.do(func() {
		// A thread that SIGCONT has just woken is either not in state t, or has a stop to collect.
		ids := procfs.Threads(t.first)
		states := make(map[int]string)
		for _, id := range ids {
			states[id] = stateOf(id)
		}
		t.catchUp()
		paused = len(ids) > 0
		for id, state := range states {
			if th := t.threads[id]; state != "Z" && (state != "t" || th == nil || !th.listening) {
				paused = false
			}
		}
	})
	return paused
}

// stateOf returns the letter that ps(1) shows for a thread; "Z" also if it is gone.
func stateOf(id int) string {
	if s, ok := host.Stat(id); ok && !s.Zombie() {
		return s.State
	}
	return "Z"
}

// stopTime bounds the wait for threads to get a CPU, which they need in order to stop.
const stopTime = 30 * time.Second

// stop returns when no thread is in user mode, or can get there before release. A thread that
// sleeps in the kernel, in vfork or on a slow disk, is not waited for: it stops on its way out.
func (t *tracer) stop() error {
	t.collect() // a thread that has already stopped would stop a second time
	for _, th := range t.threads {
		if !th.held {
			unix.PtraceInterrupt(th.id) // fails if the thread has exited, which collect notices
		}
	}
	look := time.NewTicker(time.Millisecond)
	defer look.Stop()
	for begin, looking := time.Now(), false; ; {
		t.collect()
		running := 0
		for _, th := range t.threads {
			if !th.held && (!looking || strings.Contains("Rt", stateOf(th.id))) {
				running = th.id
				break
			}
		}
		if running == 0 || t.ended {
			t.collect()
			return nil
		}
		if time.Since(begin) > stopTime {
			return fmt.Errorf("thread %d has not stopped %v after ptrace(PTRACE_INTERRUPT)", running, stopTime)
		}
		select {
		case <-t.sigchld:
			looking = false
		case <-look.C:
			looking = true
		}
	}
}

// release resumes the threads that are held, each after its process has received the current timeline.
func (t *tracer) release() (err error) {
	now := t.clock.now()
	t.intercept(now)
	for _, th := range t.threads {
		if th.held {
			err = cmp.Or(err, th.process.update(th, now, t.bypassed))
			if err := t.serveCall(th, now); err != nil {
				t.bypassed(err)
			}
			t.redirectSignal(th)
			th.resume()
		}
	}
	return err
}

// redirectSignal redirects a signal that dist has sent, and that a held thread is about to handle, to the main thread. Linux
// prefers the main thread too, but not while that thread is in a ptrace stop, as all threads are after SIGCONT. Python runs its
// handlers only on the main thread, and would sleep through its stop signal.
func (t *tracer) redirectSignal(th *thread) {
	pid := th.process.pid
	main := t.threads[pid]
	if th.event != 0 || th.atSyscall() || th.signal == unix.SIGCONT || main == nil || main == th || th.process.isGo {
		return
	}
	const byKill = 0 // SI_USER
	var info childInfo
	unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_GETSIGINFO, uintptr(th.id), 0, uintptr(unsafe.Pointer(&info)), 0, 0)
	if info.code != byKill || int(info.pid) != os.Getpid() || stateOf(pid) == "Z" {
		return
	}
	status, _ := host.Read(fmt.Sprintf("/proc/%d/status", pid))
	caught, _ := strconv.ParseUint(host.Value(status, "SigCgt:"), 16, 64)
	blocked, _ := strconv.ParseUint(host.Value(status, "SigBlk:"), 16, 64)
	if main.detour != nil {
		blocked = main.detour.mask
	}
	if caught&^blocked&(1<<(th.signal-1)) != 0 && unix.Tgkill(pid, pid, th.signal) == nil {
		th.signal = 0
	}
}

// resume lets a thread do what it would do without a tracer, if it is held. The calls fail only for a thread that was killed.
func (th *thread) resume() {
	proceed := unix.PtraceCont
	if th.stepping {
		proceed = unix.PtraceSyscall
	}
	switch {
	case !th.held:
	case th.event == unix.PTRACE_EVENT_STOP && th.signal != unix.SIGTRAP:
		th.listening = ptrace(unix.PTRACE_LISTEN, th.id, 0, 0) == nil
	case th.event == 0 && !th.atSyscall():
		proceed(th.id, int(th.signal))
	default:
		proceed(th.id, 0)
	}
	th.held = false
}

// A childInfo is the siginfo_t that waitid or kill fills in, on 64-bit systems.
type childInfo struct {
	_, _, code, _  int32
	pid, _, status int32
	_              [25]int32
}

const cldTrapped = 4 // si_code of a ptrace stop

func waitid(idType, id int, options uint32) (info childInfo, err error) {
	for err = unix.EINTR; err == unix.EINTR; {
		err = unix.Waitid(idType, id, (*unix.Siginfo)(unsafe.Pointer(&info)), int(options), nil)
	}
	return info, err
}

// collect records all pending events of the tracees. It resumes no tracee.
func (t *tracer) collect() {
	for t.next() {
	}
}

// next records one event, and reports whether there was one.
func (t *tracer) next() bool {
	if t.ended {
		return false
	}
	// These two flags leave out all other children of this process, and other threads' tracees.
	info, err := waitid(unix.P_ALL, 0, unix.WNOHANG|unix.WEXITED|unix.WSTOPPED|unix.WNOWAIT|unix.WCLONE|unix.WNOTHREAD)
	id := int(info.pid)
	switch {
	case err != nil, id == t.first && info.code != cldTrapped: // the engine reaps the first process
		t.end()
		return false
	case id == 0:
		return false
	case info.code != cldTrapped:
		waitid(unix.P_PID, id, unix.WEXITED|unix.WNOHANG|unix.WALL) // passes the exit on to the tracee's parent
		delete(t.threads, id)
		if p := t.processes[id]; p != nil {
			t.forget(p)
		}
		return true
	}
	if info, _ = waitid(unix.P_PID, id, unix.WSTOPPED|unix.WNOHANG|unix.WALL); info.pid == 0 {
		return true // it was killed just now
	}
	th := t.thread(id)
	th.held, th.listening, th.event, th.signal = true, false, int(info.status>>8), unix.Signal(info.status&0xff)
	if th.event == unix.PTRACE_EVENT_EXEC {
		maps.DeleteFunc(t.threads, func(_ int, other *thread) bool { return other != th && other.process == th.process })
		th.process.load(id)
		th.filters, th.call, th.detour = min(t.filtersOf(id), t.filters), nil, nil // another thread may have taken over this id
	}
	return true
}

// thread returns the tracee with an id. A new tracee has not run yet, unless it was just seized.
func (t *tracer) thread(id int) *thread {
	if th := t.threads[id]; th != nil {
		return th
	}
	pid := statusOf(id, "Tgid:")
	p := t.processes[pid]
	if p == nil {
		p = &process{pid: pid}
		p.load(id)
		t.processes[pid] = p
		t.clock.note(func(s *Status) { s.Started++ })
	}
	t.threads[id] = &thread{id: id, process: p, filters: min(t.filtersOf(id), t.filters)}
	return t.threads[id]
}

func (t *tracer) end() {
	t.ended = true
	clear(t.threads)
	for _, p := range t.processes {
		// Without a tracer the filtered calls fail, and libc aborts with a message that would look like
		// the cause of the exit. So no thread may run until the engine kills what is left of the node.
		if t.serving && t.filters > 0 && p.pid != t.first { // the first process may already have been reaped
			for _, id := range procfs.Threads(p.pid) {
				unix.Tgkill(p.pid, id, unix.SIGSTOP)
			}
		}
		t.forget(p)
	}
}

func (t *tracer) forget(p *process) {
	p.unload()
	delete(t.processes, p.pid)
	t.clock.note(func(s *Status) {
		s.Exited++
		if p.isGo {
			s.GoExited++
		}
	})
}

// census counts the Go programs, and describes the other processes. It runs on the tracer's thread.
func (t *tracer) census() (goPrograms int64, others []string) {
	for _, pid := range slices.Sorted(maps.Keys(t.processes)) {
		if t.processes[pid].isGo {
			goPrograms++
		} else {
			others = append(others, describe(pid))
		}
	}
	return goPrograms, others
}

// statusOf returns a number of /proc/ID/status, or 0.
func statusOf(id int, key string) int {
	n, _ := host.Field(fmt.Sprintf("/proc/%d/status", id), key)
	return int(n)
}

func ptrace(request, id int, addr, data uintptr) error {
	if _, _, errno := unix.Syscall6(unix.SYS_PTRACE, uintptr(request), uintptr(id), addr, data, 0, 0); errno != 0 {
		return errno
	}
	return nil
}
