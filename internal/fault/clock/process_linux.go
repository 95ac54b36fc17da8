package clock

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/fault/clock/vdso"
	"github.com/distkit/dist/internal/sys/goexe"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/procfs"
)

// A process is a traced process, with the state of its current program.
type process struct {
	pid     int
	isGo    bool
	address uint64      // of its vDSO
	size    uint64      // of its vDSO
	memory  *os.File    // stays usable if the process makes itself not dumpable; nil if err is set
	image   *vdso.Image // nil if err is set
	err     error       // why it cannot be patched
	version uint64      // of the timeline that it has; 0 if it has none
	waker   *waker      // nil unless its clock runs fast
}

// load inspects a process that is new, or has a new program, through one of its threads.
func (p *process) load(thread int) {
	p.unload()
	*p = process{pid: p.pid, isGo: runsGo(thread)}
	var m mapping
	if m, p.image, p.err = readVDSO(thread); p.err == nil {
		p.address, p.size = m.begin, m.end-m.begin
		p.memory, p.err = open(thread, "mem", os.O_RDWR)
	}
}

func (p *process) unload() {
	p.waker.stop()
	p.memory.Close()
}

// read fills in a value of a fixed size from the process's memory.
func (p *process) read(address uint64, value any) error {
	return binary.Read(io.NewSectionReader(p.memory, int64(address), int64(binary.Size(value))), binary.NativeEndian, value)
}

// store writes a value of a fixed size to the process's memory.
func (p *process) store(address uint64, value any) error {
	return binary.Write(io.NewOffsetWriter(p.memory, int64(address)), binary.NativeEndian, value)
}

func (p *process) inKernelCode(address uint64) bool {
	return p.image != nil && p.image.InKernelCode(address-p.address)
}

// update gives the process a timeline, through a thread that is held. Errors that come later go to failed. It is not an error if
// the process has been killed.
func (p *process) update(th *thread, l timeline, failed func(error)) error {
	if p.version == l.scaled.Version {
		return nil
	}
	if p.err != nil { // it may have been inspected through a thread that was exiting
		p.load(th.id)
	}
	params := l.params(p.isGo)
	err := p.err
	if err == nil {
		err = p.write(th, p.image.Patch(params))
	}
	if err != nil && !th.isHeld() {
		return nil
	}
	p.version = params.Version
	p.waker.stop()
	p.waker = nil
	if err != nil {
		return fmt.Errorf("%s: %w", describe(p.pid), err)
	}
	if p.isGo && l.Rate > 1 {
		p.waker = wake(p.pid, l.Rate, failed)
	}
	return nil
}

func (p *process) write(th *thread, patch []vdso.Write) error {
	for _, w := range patch {
		if _, err := unix.PtracePokeData(th.id, uintptr(p.address)+uintptr(w.Offset), w.Data); err != nil {
			return fmt.Errorf("ptrace(PTRACE_POKEDATA) on the vDSO: %w: the process may not be dumpable", err)
		}
	}
	return nil
}

// isHeld asks the kernel whether the thread is still in a ptrace stop, which SIGKILL ends.
func (th *thread) isHeld() bool {
	_, err := unix.PtraceGetEventMsg(th.id)
	return err != unix.ESRCH
}

// A mapping is a range of a process's addresses.
type mapping struct {
	begin, end uint64
	vdso       bool
}

// readCode returns the executable mappings.
func readCode(thread int) (code []mapping, err error) {
	var maps string
	procfs.AsOwner(thread, func() { maps, err = host.Read(fmt.Sprintf("/proc/%d/maps", thread)) })
	for line := range strings.Lines(maps) {
		if _, rest, _ := strings.Cut(line, " "); len(rest) > 2 && rest[2] == 'x' {
			m := mapping{vdso: strings.HasSuffix(line, " [vdso]\n")}
			fmt.Sscanf(line, "%x-%x", &m.begin, &m.end)
			code = append(code, m)
		}
	}
	return code, err
}

func readVDSO(thread int) (_ mapping, image *vdso.Image, err error) {
	code, err := readCode(thread)
	if err != nil {
		return mapping{}, nil, fmt.Errorf("%w: the process may not be dumpable", err)
	}
	for _, m := range code {
		if m.vdso {
			b, err := readMemory(thread, m.begin, int(m.end-m.begin))
			if err == nil {
				image, err = vdso.Parse(b)
			}
			return m, image, err
		}
	}
	return mapping{}, nil, errors.New("it has no vDSO: boot the kernel without vdso=0")
}

// open opens a file in the /proc directory of a thread.
func open(thread int, name string, flag int) (f *os.File, err error) {
	procfs.AsOwner(thread, func() { f, err = os.OpenFile(fmt.Sprintf("/proc/%d/%s", thread, name), flag, 0) })
	return f, err
}

// readMemory returns as much as it could read, also with an error.
func readMemory(thread int, address uint64, size int) ([]byte, error) {
	mem, err := open(thread, "mem", os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	defer mem.Close()
	b := make([]byte, size)
	n, err := mem.ReadAt(b, int64(address))
	return b[:n], err
}

// runsGo reports whether a thread's executable is written in Go.
func runsGo(thread int) bool {
	exe, err := open(thread, "exe", os.O_RDONLY)
	if err != nil {
		return false
	}
	defer exe.Close()
	return goexe.Is(exe)
}
