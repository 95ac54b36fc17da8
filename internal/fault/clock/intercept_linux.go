package clock

import (
	"cmp"
	"fmt"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/host"
)

// The tracer has to see the system calls in timeCalls, and each call that it sees takes tens of microseconds. So every thread
// gets a seccomp filter that stops only those calls. A filter can only be installed by the thread itself: the tracer replaces the
// thread's next system call with the installation, and then makes the thread repeat its own call. Where no filter can be
// installed, all calls stop.

// intercept starts to intercept the calls that a timeline affects. The timeline changes only while no thread is in user mode.
func (t *tracer) intercept(l timeline) {
	wanted := l.filters()
	if wanted <= t.filters {
		return
	}
	for _, th := range t.threads {
		if t.filtersOf(th.id) > t.filters { // a sandbox may answer seccomp(2) with SIGKILL
			t.stopAllCalls(th, "has a seccomp filter of its own")
			break
		}
	}
	t.filters = wanted
}

// filtersOf returns how many filters a thread has received since its node started; 0 before Linux 5.9.
func (t *tracer) filtersOf(id int) int { return max(statusOf(id, "Seccomp_filters:")-t.inherited, 0) }

// stopAllCalls gives up on filters, so that every system call stops. The recorded reason has no process id, so that it is the
// same in all trials of a search.
func (t *tracer) stopAllCalls(th *thread, why string) {
	t.allCalls = true
	p, _ := host.Stat(th.process.pid)
	t.clock.note(func(s *Status) { s.AllCalls = cmp.Or(s.AllCalls, p.Comm+" "+why) })
}

func (t *tracer) lacksFilter(th *thread) bool {
	return th.filters < t.filters && !t.allCalls && th.process.err == nil
}

// A syscallStop is a struct ptrace_syscall_info.
type syscallStop struct {
	op        uint8
	_         [3]uint8
	arch      uint32
	pc, sp    uint64
	number    uint64 // at the exit: the result
	arguments arguments
}

// serveCall handles a thread that is held at a system call, and decides whether the thread has to stop at the next entry or exit.
func (t *tracer) serveCall(th *thread, l timeline) (err error) {
	var s syscallStop
	if th.atSyscall() && th.process.err == nil {
		unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_GET_SYSCALL_INFO, uintptr(th.id), unsafe.Sizeof(s), uintptr(unsafe.Pointer(&s)), 0, 0)
	}
	switch {
	case s.arch != abi.audit:
	case s.op == unix.PTRACE_SYSCALL_INFO_EXIT && th.detour != nil:
		th.endInjection(int64(s.number))
	case s.op == unix.PTRACE_SYSCALL_INFO_EXIT && th.call != nil:
		err = th.leave(int64(s.number), l.params(th.process.isGo))
	case s.op == unix.PTRACE_SYSCALL_INFO_ENTRY && t.divert(th, s):
	case s.op == unix.PTRACE_SYSCALL_INFO_ENTRY && t.allCalls, s.op == unix.PTRACE_SYSCALL_INFO_SECCOMP:
		err = th.enter(s, l.params(th.process.isGo))
	}
	th.stepping = t.allCalls || t.lacksFilter(th) || th.detour != nil || th.call != nil
	if err == nil || !th.isHeld() {
		return nil
	}
	return fmt.Errorf("%s: translate the time in a system call: %w", describe(th.process.pid), err)
}

// A detour is a sequence of system calls that a thread makes for the tracer, before its own system call.
type detour struct {
	registers *registers // at the entry of its own call
	number    uint64
	mask      uint64     // the thread's own signal mask
	next      *injection // nil if its own call is next
}

// An injection is a system call that the tracer has a thread make.
type injection struct {
	number    uint64
	arguments arguments
	then      func(result int64) *injection
}

// divert reports whether it has replaced the call that a thread is entering.
func (t *tracer) divert(th *thread, s syscallStop) bool {
	d := th.detour
	if d == nil {
		if !t.lacksFilter(th) {
			return false
		}
		// A signal must wait for the thread's own call, which it may have to interrupt.
		d = &detour{registers: th.registers(), number: s.number}
		all := ^uint64(0)
		th.signalMask(unix.PTRACE_GETSIGMASK, &d.mask)
		th.signalMask(unix.PTRACE_SETSIGMASK, &all)
		th.detour = d
	}
	if d.next == nil && t.lacksFilter(th) {
		d.next = t.installFilter(th)
	}
	if d.next == nil {
		th.signalMask(unix.PTRACE_SETSIGMASK, &d.mask)
		th.detour = nil
		return false
	}
	th.setCall(d.next.number, d.next.arguments)
	return true
}

// endInjection takes the thread back to the instruction that makes its own call.
func (th *thread) endInjection(result int64) {
	d := th.detour
	d.next = d.next.then(result)
	r := *d.registers
	r[abi.pc] -= abi.instruction
	r[abi.number] = d.number
	r.transfer(unix.PTRACE_SETREGSET, th.id)
}

// installFilter returns the calls that give a thread its next filter. The filter gets its own memory mapping, because it is too
// large for what may be left of a goroutine's stack.
func (t *tracer) installFilter(th *thread) *injection {
	filter := compile(timeCalls[th.filters])
	const headerSize = 16 // struct sock_fprog
	size := uint64(headerSize + 8*len(filter))
	fail := func(call string, err error) {
		if th.isHeld() {
			t.stopAllCalls(th, fmt.Sprintf("cannot get a seccomp filter (%s: %v)", call, err))
		}
	}
	mmap := arguments{0, size, unix.PROT_READ | unix.PROT_WRITE, unix.MAP_PRIVATE | unix.MAP_ANONYMOUS, ^uint64(0)}
	return &injection{abi.mmap, mmap, func(result int64) *injection {
		if result < 0 {
			fail("mmap", unix.Errno(-result))
			return nil
		}
		at := uint64(result)
		munmap := &injection{unix.SYS_MUNMAP, arguments{at, size}, func(int64) *injection { return nil }}
		if err := cmp.Or(th.process.store(at, [2]uint64{uint64(len(filter)), at + headerSize}), th.process.store(at+headerSize, filter)); err != nil {
			fail("copy it", err)
			return munmap
		}
		// This is not a sandbox, so older kernels need not slow the process down against Spectre.
		seccomp := &injection{number: unix.SYS_SECCOMP, arguments: arguments{unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_SPEC_ALLOW, at}}
		restricted := false
		seccomp.then = func(result int64) *injection {
			switch errno := unix.Errno(-result); {
			case errno == 0:
				th.filters++
			case errno == unix.EACCES && !restricted:
				restricted = true
				return &injection{unix.SYS_PRCTL, arguments{unix.PR_SET_NO_NEW_PRIVS, 1}, func(int64) *injection { return seccomp }}
			default:
				fail("seccomp", errno)
			}
			return munmap
		}
		return seccomp
	}}
}

// A convention says how system calls are made. Registers are indexes in [registers].
type convention struct {
	audit                  uint32 // AUDIT_ARCH_*
	number, result, pc, sp int
	arguments              [6]int
	instruction            uint64 // the size of the system call instruction, in bytes
	mmap                   uint64 // the number of mmap, which package unix lacks on some architectures
}

var abi = map[string]convention{
	"amd64": {audit: unix.AUDIT_ARCH_X86_64, number: 10, result: 10, pc: 16, sp: 19, arguments: [6]int{14, 13, 12, 7, 9, 8}, instruction: 2, mmap: 9},
	"arm64": {audit: unix.AUDIT_ARCH_AARCH64, number: 8, result: 0, pc: 32, sp: 31, arguments: [6]int{0, 1, 2, 3, 4, 5}, instruction: 4, mmap: 222},
}[runtime.GOARCH]

// setCall replaces the system call that a thread is entering.
func (th *thread) setCall(number uint64, a arguments) {
	r := th.registers()
	for i, register := range abi.arguments {
		r[register] = a[i]
	}
	if runtime.GOARCH == "amd64" {
		r[15] = number // orig_rax
	} else {
		n := int32(number)
		v := unix.Iovec{Base: (*byte)(unsafe.Pointer(&n)), Len: 4}
		unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_SETREGSET, uintptr(th.id), unix.NT_ARM_SYSTEM_CALL, uintptr(unsafe.Pointer(&v)), 0, 0)
	}
	r.transfer(unix.PTRACE_SETREGSET, th.id)
}

func (th *thread) setRegister(index int, value uint64) {
	r := th.registers()
	r[index] = value
	r.transfer(unix.PTRACE_SETREGSET, th.id)
}
