package clock

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/fault/clock/vdso"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/procfs"
)

// The kernel knows only the machine's clocks. So a deadline is translated on its way in, and a reading on its way out. A wait in
// progress also follows a later change of the clock: the change interrupts the wait, which then starts over.

// A translation is a call in progress that has to stop again when it returns.
type translation struct {
	*timeCall
	arguments arguments // as the program passed them
	source    int       // see [vdso.Source]
}

// enter handles the start of a system call. Bad arguments are left for the kernel to refuse.
func (th *thread) enter(s syscallStop, p vdso.Params) error {
	if th.call != nil { // it has stopped for PTRACE_SYSCALL, and now for a filter
		s.arguments = th.call.arguments
	}
	c := findCall(s.number, s.arguments)
	if c == nil || s.pc-th.process.address < th.process.size { // the stub translates what the vDSO reads
		return nil
	}
	if c.number == unix.SYS_RESTART_SYSCALL {
		if !th.resumesFutex(s.arguments) {
			return nil
		}
		th.setCall(unix.SYS_FUTEX, s.arguments)
	}
	id, err := c.clock(th, s.arguments)
	source, ok := vdso.Source(id)
	if err != nil || !ok || !p.Changes(source) && th.call == nil {
		return err
	}
	th.call = &translation{c, s.arguments, source}
	if c.format != deadline && c.format != timer {
		return nil
	}

	var whole [4]int64
	value := whole[:2]
	if c.format == timer { // the interval comes first
		value = whole[:]
	}
	at := value[len(value)-2:]
	const never = 7e9 // seconds; after the last time that a node can have, and well before an overflow
	if th.process.read(s.arguments[c.pointer], value) != nil || uint64(at[0]) > never || uint64(at[1]) >= 1e9 || at[0]|at[1] == 0 {
		return nil
	}
	machine := p.Deadline(source, at[0]*1e9+at[1], readMachine())
	at[0], at[1] = machine/1e9, machine%1e9
	// Other threads may share the original. The copy goes where a signal frame would, below the red zone.
	const redZone = 128
	address := (s.sp - redZone - uint64(binary.Size(value))) &^ 15
	if err := th.process.store(address, value); err != nil {
		return err
	}
	th.setRegister(abi.arguments[c.pointer], address)
	return nil
}

// resumesFutex reports whether restart_syscall(2) continues a futex wait, which it would do with the deadline that the kernel has
// saved. restart_syscall does not say which call it continues, but the registers still have the arguments. The arguments of
// poll(2), the only other call that can get here, do not look like these.
func (th *thread) resumesFutex(a arguments) bool {
	var word uint32
	var at [2]uint64
	return uint32(a[5]) == math.MaxUint32 && // FUTEX_BITSET_MATCH_ANY
		th.process.read(a[0], &word) == nil && word == uint32(a[2]) &&
		th.process.read(a[3], &at) == nil && at[1] < 1e9
}

// leave handles the return of the call that enter has begun to translate.
func (th *thread) leave(result int64, p vdso.Params) error {
	c := th.call
	th.call = nil
	address := c.arguments[c.pointer]
	if c.format == deadline || c.format == timer {
		th.setRegister(abi.arguments[c.pointer], address) // for the program, or for a restart of the call
		return nil
	}
	if result < 0 {
		return nil
	}
	now, unit := p.Map(readMachine())[c.source], int64(1)
	switch c.format {
	case seconds:
		if th.setRegister(abi.result, uint64(now/1e9)); address == 0 {
			return nil
		}
		return th.process.store(address, now/1e9)
	case timeval:
		unit = 1e3
	case timex:
		const statusAt, timeAt = 40, 72
		var status uint32
		if th.process.read(address+statusAt, &status); status&unix.STA_NANO == 0 {
			unit = 1e3
		}
		address += timeAt
	}
	return th.process.store(address, [2]int64{now / 1e9, now % 1e9 / unit})
}

// noClock is the clock of a timer that does not exist.
const noClock = -1

func (th *thread) clockOfTimerfd(a arguments) (int, error) {
	info, err := th.readProc(fmt.Sprint("fdinfo/", int32(a[0])))
	if errors.Is(err, unix.ENOENT) {
		err = nil
	}
	return clockAfter(info, "\nclockid: "), err
}

func (th *thread) clockOfTimer(a arguments) (int, error) {
	timers, err := th.readProc("timers") // needs CONFIG_CHECKPOINT_RESTORE
	_, timers, _ = strings.Cut("\n"+timers, fmt.Sprintf("\nID: %d\n", int32(a[0])))
	return clockAfter(timers, "\nClockID: "), err
}

func (th *thread) readProc(name string) (text string, err error) {
	procfs.AsOwner(th.id, func() { text, err = host.Read(fmt.Sprintf("/proc/%d/%s", th.id, name)) })
	return text, err
}

func clockAfter(text, key string) int {
	_, text, _ = strings.Cut(text, key)
	text, _, _ = strings.Cut(text, "\n")
	id, err := strconv.Atoi(text)
	if err != nil {
		return noClock
	}
	return id
}
