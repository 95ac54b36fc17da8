package clock

import (
	"encoding/binary"
	"fmt"
	"runtime"
	"slices"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// No thread may be in the middle of the kernel's clock_gettime when its process is first patched. It would run into the jump that
// overwrites its next instruction, or return the machine's time after the node's has fallen behind. This file gets threads out of
// that code.

// leaveVDSO lets a held thread run until it has returned from the kernel's vDSO code. That runs none of the program's code, at
// most the rest of a signal handler of Go's runtime, so it is safe for a paused program. Single-stepping would not work: the vDSO
// code starts over at each timer tick, and on a busy machine it would never finish.
func (t *tracer) leaveVDSO(th *thread) (err error) {
	ran := false
	for th.held && t.threads[th.id] == th && err == nil {
		var mask uint64
		th.signalMask(unix.PTRACE_GETSIGMASK, &mask)
		if th.process.inKernelCode(th.registers().pc()) {
			// No handler may run. A signal that was about to be delivered is queued again.
			allButTrap := ^uint64(1 << (unix.SIGTRAP - 1))
			th.signalMask(unix.PTRACE_SETSIGMASK, &allButTrap)
			err = t.runTo(th, th.returnAddresses())
			th.signalMask(unix.PTRACE_SETSIGMASK, &mask)
		} else if at := th.interruptedAt(mask); at != 0 {
			err = t.runTo(th, []uint64{at})
		} else {
			break
		}
		ran = true
	}
	if ran { // the thread stops again at once, and that stop shows whether its process is paused
		unix.PtraceInterrupt(th.id)
		th.resume()
	}
	return err
}

// runTo lets one thread run until it reaches any of some addresses, or its program is gone.
func (t *tracer) runTo(th *thread, addresses []uint64) error {
	trap := []byte{0xcc} // int3
	if runtime.GOARCH == "arm64" {
		trap = []byte{0, 0, 0x20, 0xd4} // brk #0
	}
	saved := make(map[uintptr][]byte)
	for _, address := range addresses {
		at, old := uintptr(address), make([]byte, len(trap))
		if _, err := unix.PtracePeekData(th.id, at, old); err == nil && saved[at] == nil && at%uintptr(len(trap)) == 0 {
			saved[at] = old
			unix.PtracePokeData(th.id, at, trap)
		}
	}
	timeout := time.After(stopTime)
	for trapped := false; !trapped; trapped = th.event == 0 && th.signal == unix.SIGTRAP {
		if th.event != 0 {
			th.event, th.signal = 0, 0 // resume the thread even if its process is paused
		}
		th.resume()
		for t.collect(); !th.held && t.threads[th.id] == th; t.collect() {
			select {
			case <-t.sigchld:
			case <-time.After(time.Millisecond):
			case <-timeout:
				unix.Kill(th.process.pid, unix.SIGKILL) // the process cannot continue with the breakpoints in place
				return fmt.Errorf("%s was killed: its thread %d has not left the vDSO in %v", describe(th.process.pid), th.id, stopTime)
			}
		}
		if t.threads[th.id] != th || th.event == unix.PTRACE_EVENT_EXEC {
			return nil
		}
	}
	th.signal = 0
	for at, old := range saved {
		unix.PtracePokeData(th.id, at, old)
	}
	if r := th.registers(); runtime.GOARCH == "amd64" { // on amd64 the pc points past the trap instruction
		r[16]--
		r.transfer(unix.PTRACE_SETREGSET, th.id)
	}
	return nil
}

// returnAddresses returns where the vDSO may return to: each address of other code that is near the
// top of the stack, or in the link register. Wrong guesses are not reached, since no other thread runs.
func (th *thread) returnAddresses() []uint64 {
	guesses := th.stack(1 << 10) // the vDSO's frames are far smaller
	if runtime.GOARCH == "arm64" {
		guesses = append(guesses, th.registers()[30])
		for i := range guesses {
			guesses[i] &= 1<<48 - 1 // without its pointer authentication code
		}
	}
	code, _ := readCode(th.id)
	return slices.DeleteFunc(guesses, func(address uint64) bool {
		return !slices.ContainsFunc(code, func(m mapping) bool { return !m.vdso && m.begin <= address && address < m.end })
	})
}

// interruptedAt returns the address in the kernel's code at which a signal has interrupted a thread of a Go program, if the
// thread is still in the handler; otherwise 0. This is common on a busy machine, where the runtime's preemption signals wait for
// the same CPU as a SIGSTOP does.
//
// The handler blocks signals, and runs on its own stack, below the ucontext_t. The ucontext_t contains the bounds of that stack,
// which distinguishes it from stale copies.
func (th *thread) interruptedAt(mask uint64) uint64 {
	if mask == 0 || !th.process.isGo {
		return 0
	}
	stackToPC := 19 // words from uc_stack.ss_sp to the pc
	if runtime.GOARCH == "arm64" {
		stackToPC = 53
	}
	sp, words := th.registers().sp(), th.stack(32<<10)
	for i := stackToPC; i < len(words); i++ {
		base, size := words[i-stackToPC], words[i-stackToPC+2]
		if th.process.inKernelCode(words[i]) && base <= sp && size <= 1<<20 && sp+uint64(8*i) < base+size {
			return words[i]
		}
	}
	return 0
}

// stack returns the words in the top bytes of the thread's stack, which may end sooner.
func (th *thread) stack(bytes int) (words []uint64) {
	b, _ := readMemory(th.id, th.registers().sp()&^7, bytes)
	for ; len(b) >= 8; b = b[8:] {
		words = append(words, binary.NativeEndian.Uint64(b))
	}
	return words
}

func (th *thread) signalMask(request int, mask *uint64) error {
	if _, _, errno := unix.Syscall6(unix.SYS_PTRACE, uintptr(request), uintptr(th.id), 8, uintptr(unsafe.Pointer(mask)), 0, 0); errno != 0 {
		return errno
	}
	return nil
}

// registers holds a user_regs_struct of amd64, or a user_pt_regs of arm64.
type registers [34]uint64

// registers returns the registers of a held thread, or zeros.
func (th *thread) registers() *registers {
	r := new(registers)
	r.transfer(unix.PTRACE_GETREGSET, th.id)
	return r
}

func (r *registers) transfer(request, thread int) {
	v := unix.Iovec{Base: (*byte)(unsafe.Pointer(r))}
	v.SetLen(int(unsafe.Sizeof(*r)))
	unix.Syscall6(unix.SYS_PTRACE, uintptr(request), uintptr(thread), unix.NT_PRSTATUS, uintptr(unsafe.Pointer(&v)), 0, 0)
}

func (r *registers) pc() uint64 { return r[abi.pc] }
func (r *registers) sp() uint64 { return r[abi.sp] }
