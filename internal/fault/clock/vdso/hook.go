package vdso

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/distkit/dist/internal/fault/clock/mark"
)

var le = binary.LittleEndian

// An arch holds the details that differ between instruction sets. Addresses are offsets in the vDSO.
type arch struct {
	machine uint16 // e_machine
	prefix  string // of the vDSO's symbols
	// hook returns the code that replaces the start of the function at from, and jumps to the address to.
	hook func(image []byte, from, to int) []byte
	// trampoline returns code, to be placed at the address at, that does what the function at from did before its hook. It
	// returns nil if it cannot move the instructions that the hook overwrites.
	trampoline func(image []byte, from, at int) []byte
	// syscall does what clock_gettime does, several times slower. It passes [mark.Machine].
	syscall []byte
}

var amd64 = arch{
	machine: 62, prefix: "__vdso_",
	hook:       func(_ []byte, from, to int) []byte { return jumpAMD64(from, to, 0xe9) },
	trampoline: trampolineAMD64,
	syscall:    append(le.AppendUint32([]byte{0xba}, mark.Machine), 0xb8, 228, 0, 0, 0, 0x0f, 0x05, 0xc3), // mov $mark.Machine, %edx; mov $SYS_clock_gettime, %eax; syscall; ret
}

func jumpAMD64(from, to int, opcode ...byte) []byte {
	return le.AppendUint32(opcode, uint32(to-from-len(opcode)-4))
}

// trampolineAMD64 knows the instructions with which compilers begin a function.
func trampolineAMD64(image []byte, from, at int) (code []byte) {
	const hookSize = 5
	pc := from
	for pc < from+hookSize {
		b, here, size := image[pc:], at+len(code), 0
		rex := 0
		if b[0]&0xf0 == 0x40 {
			rex = 1
		}
		op, onRegisters := b[rex], b[rex+1]>>6 == 3
		switch {
		case b[0] == 0xe9: // jmp
			return append(code, jumpAMD64(here, pc+5+int(int32(le.Uint32(b[1:]))), 0xe9)...)
		case b[0] == 0x0f && b[1]&0xf0 == 0x80: // jcc, far
			code, pc = append(code, jumpAMD64(here, pc+6+int(int32(le.Uint32(b[2:]))), 0x0f, b[1])...), pc+6
		case b[0]&0xf0 == 0x70: // jcc, near
			code, pc = append(code, jumpAMD64(here, pc+2+int(int8(b[1])), 0x0f, b[0]+0x10)...), pc+2
		case bytes.HasPrefix(b, []byte{0xf3, 0x0f, 0x1e, 0xfa}): // endbr64
			size = 4
		case op&0xf8 == 0x50: // push
			size = rex + 1
		case onRegisters && slices.Contains([]byte{0x31, 0x63, 0x85, 0x89, 0x8b}, op): // xor, movslq, test, mov
			size = rex + 2
		case onRegisters && op == 0x83: // cmp, sub and so on, with a byte
			size = rex + 3
		default:
			return nil
		}
		code, pc = append(code, b[:size]...), pc+size
	}
	return append(code, jumpAMD64(at+len(code), pc, 0xe9)...)
}

var arm64 = arch{
	machine: 183, prefix: "__kernel_",
	hook:       hookARM64,
	trampoline: trampolineARM64,
	syscall:    words(0x52800002|mark.Machine&0xffff<<5, 0x72a00002|mark.Machine>>16<<5, 0xd2800e28, 0xd4000001, 0xd65f03c0), // mov w2, #mark.Machine; mov x8, #SYS_clock_gettime; svc #0; ret
}

const (
	btiC    = 0xd503245f
	paciasp = 0xd503233f
)

func words(instructions ...uint32) (code []byte) {
	for _, i := range instructions {
		code = le.AppendUint32(code, i)
	}
	return code
}

func branchARM64(from, to int) uint32 { return 0x14000000 | uint32(to-from)>>2&0x3ffffff }

// hookARM64 keeps a landing pad where there was one: with branch target identification, an
// indirect call traps on any other instruction.
func hookARM64(image []byte, from, to int) []byte {
	if first := le.Uint32(image[from:]); first == btiC || first == paciasp {
		return words(btiC, branchARM64(from+4, to))
	}
	return words(branchARM64(from, to))
}

func trampolineARM64(image []byte, from, at int) (code []byte) {
	end := from + len(hookARM64(image, from, from))
	for pc := from; pc < end; pc += 4 {
		switch i := le.Uint32(image[pc:]); {
		case i&0xfc000000 == 0x14000000: // b
			return append(code, words(branchARM64(at+len(code), pc+int(int32(i<<6)>>4)))...)
		case i&0xfffff01f == 0xd503201f: // a hint, such as a landing pad
			code = append(code, words(i)...)
		case i&0x1c000000 == 0x14000000, i&0x1f000000 == 0x10000000, i&0x3b000000 == 0x18000000: // other branches, adr, literal loads
			return nil
		default:
			code = append(code, words(i)...)
		}
	}
	return append(code, words(branchARM64(at+len(code), end))...)
}
