package clock

import (
	"runtime"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/fault/clock/mark"
	"github.com/distkit/dist/internal/fault/clock/vdso"
)

// A timeCall describes a system call that reads a clock, or takes a point in time on a clock.
type timeCall struct {
	number  uint32
	when    []condition
	clock   func(th *thread, a arguments) (id int, err error)
	pointer int // the index of the argument that points to the time
	format  format
}

type arguments [6]uint64

// A condition holds if the low 32 bits of an argument, masked, are among some values.
type condition struct {
	argument int
	mask     uint32
	values   []uint32
	negated  bool
}

// A format is the C type of a time.
type format int

const (
	deadline format = iota // a timespec that the kernel reads
	timer                  // an itimerspec that the kernel reads
	timespec               // the kernel writes this format and the following ones
	timeval
	timex
	seconds // a time_t, which is also the result; its pointer may be NULL
)

// The operations of futex(2) whose timeout is absolute, and their flags.
const (
	futexLockPI        = 6 // always on CLOCK_REALTIME
	futexWaitBitset    = 9
	futexWaitRequeuePI = 11
	futexLockPI2       = 13

	futexPrivate  = 128
	futexRealtime = 256
)

// timeCalls has two lists: the calls that a step affects, and the calls that only a rate affects. Each list is one seccomp
// filter, so that a step does not slow down the many waits on the monotonic clock.
var timeCalls = [][]timeCall{
	slices.Concat(
		callsOn(vdso.Realtime, vdso.RealtimeCoarse, vdso.RealtimeAlarm, vdso.TAI),
		futexCalls(vdso.Realtime, futexLockPI, futexRealtime|futexWaitBitset, futexRealtime|futexWaitRequeuePI, futexRealtime|futexLockPI2),
		[]timeCall{
			// No filter can tell which clock a timer is on.
			{unix.SYS_TIMERFD_SETTIME, []condition{absolute}, (*thread).clockOfTimerfd, 2, timer},
			{unix.SYS_TIMER_SETTIME, []condition{absolute}, (*thread).clockOfTimer, 2, timer},
			{unix.SYS_MQ_TIMEDSEND, nil, always(vdso.Realtime), 4, deadline},
			{unix.SYS_MQ_TIMEDRECEIVE, nil, always(vdso.Realtime), 4, deadline},
			{unix.SYS_GETTIMEOFDAY, nil, always(vdso.Realtime), 0, timeval},
			{unix.SYS_ADJTIMEX, nil, always(vdso.Realtime), 0, timex},
			{unix.SYS_CLOCK_ADJTIME, []condition{is(0, vdso.Realtime)}, always(vdso.Realtime), 1, timex},
		},
		map[string][]timeCall{"amd64": {{201, nil, always(vdso.Realtime), 0, seconds}}}[runtime.GOARCH], // time(2)
	),
	slices.Concat(
		callsOn(vdso.Monotonic, vdso.MonotonicCoarse, vdso.MonotonicRaw, vdso.Boottime, vdso.BoottimeAlarm),
		futexCalls(vdso.Monotonic, futexWaitBitset, futexWaitRequeuePI, futexLockPI2),
	),
}

// absolute holds for the flags TIMER_ABSTIME and TFD_TIMER_ABSTIME.
var absolute = condition{argument: 1, mask: 1, values: []uint32{1}}

func is(argument int, values ...uint32) condition {
	return condition{argument: argument, mask: ^uint32(0), values: values}
}

func always(id int) func(*thread, arguments) (int, error) {
	return func(*thread, arguments) (int, error) { return id, nil }
}

// callsOn returns the calls that name one of the given clocks in an argument.
func callsOn(ids ...uint32) []timeCall {
	call := func(number uint32, id, pointer int, f format, more ...condition) timeCall {
		clock := func(_ *thread, a arguments) (int, error) { return int(int32(a[id])), nil }
		return timeCall{number, append(more, is(id, ids...)), clock, pointer, f}
	}
	unmarked := is(2, mark.Machine)
	unmarked.negated = true
	return []timeCall{
		call(unix.SYS_CLOCK_GETTIME, 0, 1, timespec, unmarked),
		call(unix.SYS_CLOCK_NANOSLEEP, 0, 2, deadline, absolute),
		call(unix.SYS_FUTEX_WAITV, 4, 3, deadline),
		call(unix.SYS_FUTEX_WAIT, 5, 4, deadline),
	}
}

// futexCalls returns the calls with the given futex operations. See [thread.resumesFutex] for why restart_syscall is included.
func futexCalls(id int, operations ...uint32) []timeCall {
	when := []condition{{argument: 1, mask: ^uint32(futexPrivate), values: operations}}
	return []timeCall{
		{unix.SYS_FUTEX, when, always(id), 3, deadline},
		{unix.SYS_RESTART_SYSCALL, when, always(id), 3, deadline},
	}
}

// findCall returns the description of a call, or nil if it has nothing to do with a clock.
func findCall(number uint64, a arguments) *timeCall {
	fails := func(c condition) bool { return slices.Contains(c.values, uint32(a[c.argument])&c.mask) == c.negated }
	for _, calls := range timeCalls {
		for i, c := range calls {
			if number == uint64(c.number) && !slices.ContainsFunc(c.when, fails) && (a[c.pointer] != 0 || c.format == seconds) {
				return &calls[i]
			}
		}
	}
	return nil
}

// compile returns a seccomp filter that stops the same calls as findCall finds. It needs no listener, of which a process can have
// only one: package nettrace may already use it.
func compile(calls []timeCall) []unix.SockFilter {
	type code = []unix.SockFilter
	const numberAt, archAt, argumentsAt = 0, 4, 16 // in struct seccomp_data
	load := func(offset int) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: uint32(offset)}
	}
	jumpIf := func(value uint32, equal, other int) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: value, Jt: uint8(equal), Jf: uint8(other)}
	}
	allow := unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW}
	program := code{load(archAt), jumpIf(abi.audit, 1, 0), allow}
	for _, c := range calls {
		// A rule is built backward from its end, so that each test knows how far to jump when it fails.
		rule := code{{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_TRACE}}
		if at := argumentsAt + 8*c.pointer; c.format != seconds { // a wait without a timeout passes NULL
			rule = append(code{load(at), jumpIf(0, 0, 2), load(at + 4), jumpIf(0, 1, 0)}, rule...)
		}
		for _, w := range c.when {
			test := code{load(argumentsAt + 8*w.argument), {Code: unix.BPF_ALU | unix.BPF_AND | unix.BPF_K, K: w.mask}}
			for i, value := range w.values {
				switch left := len(w.values) - 1 - i; {
				case w.negated:
					test = append(test, jumpIf(value, left+len(rule), 0))
				case left > 0:
					test = append(test, jumpIf(value, left, 0))
				default:
					test = append(test, jumpIf(value, 0, len(rule)))
				}
			}
			rule = append(test, rule...)
		}
		program = append(append(program, load(numberAt), jumpIf(c.number, 0, len(rule))), rule...)
	}
	return append(program, allow)
}
