package vdso

import (
	"math"
	"math/bits"
	"unsafe"
)

// Linux's clock ids, as in clock_gettime(2).
const (
	Realtime        = 0
	Monotonic       = 1
	MonotonicRaw    = 4
	RealtimeCoarse  = 5
	MonotonicCoarse = 6
	Boottime        = 7
	RealtimeAlarm   = 8
	BoottimeAlarm   = 9
	TAI             = 11

	clockIDs = 12
)

// Readings has a time in nanoseconds for each clock id.
type Readings [clockIDs]int64

// Sources are the clocks that the stub reads. It derives each other clock from one of these.
var Sources = []int{Realtime, Monotonic, MonotonicRaw, Boottime, TAI}

// sourceOf has the source of each clock id. CPU time has -1, and is left alone. A coarse clock is
// read precisely: scaling its ticks would move it away from its precise twin.
var sourceOf = [16]int8{
	Realtime: Realtime, RealtimeCoarse: Realtime, RealtimeAlarm: Realtime, TAI: TAI,
	Monotonic: Monotonic, MonotonicCoarse: Monotonic, MonotonicRaw: MonotonicRaw,
	Boottime: Boottime, BoottimeAlarm: Boottime,
	2: -1, 3: -1, 10: -1,
}

// Source returns the element of [Sources] from which a clock id is derived, if any.
func Source(id int) (source int, ok bool) {
	if uint(id) >= clockIDs {
		return 0, false
	}
	return int(sourceOf[id]), sourceOf[id] >= 0
}

// One is a rate of 1, in the fixed point of [Params].
const One = 1 << 32

// Params map the machine's clocks to those of a process:
//
//	Value[id] + (reading - Base[id]) × Rate / One
//
// They may be replaced only while no thread of the process runs.
type Params struct {
	// Version must differ from the Version of the Params that these replace. It lets a thread that was stopped inside the stub
	// notice that it has to start over.
	Version     uint64
	Rate        int64
	Base, Value Readings
}

// Map returns the times that the stub computes from the machine's readings.
func (p *Params) Map(machine Readings) (mapped Readings) {
	for _, id := range Sources {
		since := machine[id] - p.Base[id]
		hi, lo := bits.Mul64(uint64(since), uint64(p.Rate))
		if since < 0 { // the machine's wall clock was set back
			hi -= uint64(p.Rate)
		}
		mapped[id] = p.Value[id] + int64(hi<<32|lo>>32)
	}
	return mapped
}

// Changes reports whether one of [Sources] differs from the machine's clock.
func (p *Params) Changes(id int) bool { return p.Rate != One || p.Base[id] != p.Value[id] }

// Deadline is the inverse of Map for one of [Sources], given the machine's present readings: it returns the machine's time at
// which that clock has reached at. The result is positive, because the kernel refuses a negative time and reads 0 as no deadline.
func (p *Params) Deadline(id int, at int64, machine Readings) int64 {
	const far = 1 << 62
	left := at - p.Map(machine)[id]
	if p.Rate != One { // rounded up, or the program would wake too early and have to wait again
		left = int64(max(-far, min(math.Ceil((float64(left)+1)*One/float64(p.Rate)), far)))
	}
	return max(machine[id]+min(left, far), 1)
}

// A block is the data that follows the stub's code. The assembler reads its layout.
type block struct {
	sources [16]int8
	params  Params
}

func (b *block) bytes() []byte { return unsafe.Slice((*byte)(unsafe.Pointer(b)), unsafe.Sizeof(*b)) }

const (
	// The stub begins with the trampoline, which leads to the kernel's clock_gettime.
	trampolineSize = 32
	codeSize       = 384
	patchSize      = codeSize + int(unsafe.Sizeof(block{}))

	// markAt is where a patched vDSO has the offset of its block: e_flags of the ELF header, which is 0 on both architectures and
	// which is otherwise unused.
	markAt = 48
)
