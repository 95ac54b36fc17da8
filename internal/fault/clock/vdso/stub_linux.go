//go:build amd64 || arm64

package vdso

import (
	"runtime"
	"sync"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/fault/clock/mark"
)

var native = func() *arch {
	if runtime.GOARCH == "arm64" {
		return &arm64
	}
	return &amd64
}()

func stubAddress() *[codeSize]byte

func stub() []byte { return stubAddress()[:] }

// own is this process's vDSO, or nil.
var own = sync.OnceValue(func() unsafe.Pointer {
	const atSysinfoEhdr = 33
	auxv, _ := unix.Auxv()
	for _, entry := range auxv {
		if entry[0] == atSysinfoEhdr {
			return unsafe.Add(nil, entry[1])
		}
	}
	return nil
})

// OwnRate returns how fast the clocks of this process run, and whether they are patched at all.
func OwnRate() (rate float64, patched bool) {
	base := own()
	if base == nil {
		return 1, false
	}
	offset := atomic.LoadUint32((*uint32)(unsafe.Add(base, markAt)))
	if offset == 0 {
		return 1, false
	}
	return float64(atomic.LoadInt64(&(*block)(unsafe.Add(base, offset)).params.Rate)) / One, true
}

// Machine reads one of the machine's clocks, in nanoseconds, by a system call that no clock fault affects.
func Machine(id int) int64 {
	var t unix.Timespec
	unix.RawSyscall(unix.SYS_CLOCK_GETTIME, uintptr(id), uintptr(unsafe.Pointer(&t)), mark.Machine) // fails only for an unknown id
	return t.Nano()
}
