package vdso

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/text/platform"
)

// hooked are the functions that return the time, in the order of the stub's entry points.
var hooked = []string{"clock_gettime", "gettimeofday", "time"}

// An Image is the vDSO of one process. Offsets are from the start of its mapping.
type Image struct {
	arch    *arch
	bytes   []byte
	loaded  int            // where the kernel's code ends
	symbols map[string]int // by name, without the prefix; nil if the vDSO is already patched
}

// A Write is a part of a patch.
type Write struct {
	Offset int
	Data   []byte
}

// Supported returns an error unless there is a stub for this system.
func Supported() error {
	if native == nil {
		return fmt.Errorf("clock faults need Linux on amd64 or arm64, and this is %s/%s; %s", runtime.GOOS, runtime.GOARCH, platform.Remedy)
	}
	return nil
}

// Parse reads the whole mapping of a vDSO, on a system that is [Supported]. It fails if the vDSO cannot be patched. It avoids
// package debug/elf, which would make every test binary heavier.
func Parse(mapping []byte) (m *Image, err error) {
	defer func() {
		if recover() != nil { // an offset beyond the mapping
			m, err = nil, errors.New("the vDSO is not a valid ELF file")
		}
	}()
	m = &Image{arch: native, bytes: slices.Clip(mapping)}
	b := m.bytes
	switch {
	case !bytes.HasPrefix(b, []byte("\x7fELF\x02")) || le.Uint16(b[18:]) != native.machine:
		return nil, fmt.Errorf("it is not a 64-bit program for %s", runtime.GOARCH)
	case le.Uint32(b[markAt:]) != 0:
		return m, nil
	}
	const ptLoad, shtDynsym, programSize, sectionSize, symbolSize = 1, 11, 56, 64, 24
	programs, sections := b[le.Uint64(b[32:]):], b[le.Uint64(b[40:]):]
	address := uint64(0)
	for p := range slices.Chunk(programs[:int(le.Uint16(b[56:]))*programSize], programSize) {
		if le.Uint32(p) == ptLoad {
			address, m.loaded = le.Uint64(p[16:])-le.Uint64(p[8:]), int(le.Uint64(p[8:])+le.Uint64(p[32:]))
		}
	}
	contents := func(section []byte) []byte { return b[le.Uint64(section[24:]):][:le.Uint64(section[32:])] }
	m.symbols = make(map[string]int)
	for s := range slices.Chunk(sections[:int(le.Uint16(b[60:]))*sectionSize], sectionSize) {
		if le.Uint32(s[4:]) != shtDynsym {
			continue
		}
		names := contents(sections[le.Uint32(s[40:])*sectionSize:])
		for symbol := range slices.Chunk(contents(s), symbolSize) {
			name, _, _ := bytes.Cut(names[le.Uint32(symbol):], []byte{0})
			if name, ok := bytes.CutPrefix(name, []byte(native.prefix)); ok {
				m.symbols[string(name)] = int(le.Uint64(symbol[8:]) - address)
			}
		}
	}
	// The section headers after the code count as free: only debuggers read them.
	if free := len(b) - m.loaded; free < patchSize {
		return nil, fmt.Errorf("this kernel's vDSO has %d bytes free, and the patch needs %d", free, patchSize)
	}
	if m.symbols[hooked[0]] == 0 {
		return nil, errors.New("this kernel's vDSO has no clock_gettime")
	}
	return m, nil
}

// InKernelCode reports whether a thread at this offset is in the middle of a function that the patch is yet to redirect, or of
// any other function of the kernel's vDSO. The return from a signal handler does not count.
func (m *Image) InKernelCode(offset uint64) bool {
	const sigreturnSize = 8
	sigreturn, ok := m.symbols["rt_sigreturn"]
	return offset < uint64(m.loaded) && !(ok && offset-uint64(sigreturn) <= sigreturnSize)
}

// readsInUserMode reports whether the kernel's code reads the time without a system call, which is not the case with a clock
// source such as hpet. Such a call would stop for the tracer, unlike the stub's own.
var readsInUserMode = sync.OnceValue(func() bool {
	source, err := os.ReadFile("/sys/devices/system/clocksource/clocksource0/current_clocksource")
	return err != nil || slices.Contains([]string{"tsc", "kvm-clock", "hyperv_clocksource_tsc_page", "arch_sys_counter"}, strings.TrimSpace(string(source)))
})

// Patch returns the writes that give the process these Params. No thread may run meanwhile, and none may be [Image.InKernelCode].
// From then on the Image describes a patched vDSO.
func (m *Image) Patch(p Params) []Write {
	at := len(m.bytes) - patchSize
	writes := []Write{{at + codeSize, (&block{sourceOf, p}).bytes()}}
	if m.symbols == nil {
		return writes
	}
	code := slices.Clone(stub())
	original := m.arch.trampoline(m.bytes, m.symbols[hooked[0]], at)
	if original == nil || !readsInUserMode() {
		original = m.arch.syscall
	}
	copy(code, original)
	writes = append(writes, Write{at, code})
	for i, name := range hooked {
		if from, ok := m.symbols[name]; ok {
			writes = append(writes, Write{from, m.arch.hook(m.bytes, from, at+trampolineSize+8*i)})
		}
	}
	m.symbols, m.loaded = nil, 0
	return append(writes, Write{markAt, le.AppendUint32(nil, uint32(at+codeSize))})
}
