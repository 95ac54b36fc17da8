package vdso

import (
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

// Sources are the clocks that the stub reads. It answers for the other ones with one of these.
var Sources = []int{Realtime, Monotonic, MonotonicRaw, Boottime, TAI}

// sourceOf has the source of each clock id. CPU time has -1, and is left alone. A coarse clock is
// read precisely: scaling its ticks would move it away from its precise twin.
var sourceOf = [16]int8{
	Realtime: Realtime, RealtimeCoarse: Realtime, RealtimeAlarm: Realtime, TAI: TAI,
	Monotonic: Monotonic, MonotonicCoarse: Monotonic, MonotonicRaw: MonotonicRaw,
	Boottime: Boottime, BoottimeAlarm: Boottime,
	2: -1, 3: -1, 10: -1,
}

// One is a rate of 1, in the fixed point of [Params].
const One = 1 << 32

// Params map the machine's clocks to those of a process:
//
//	Value[id] + (reading - Base[id]) × Rate / One
//
// They may be replaced only while no thread of the process runs.
type Params struct {
	// Version must differ from that of the Params that these replace. A thread that was stopped
	// inside the stub notices by it that it has to start over.
	Version     uint64
	Rate        int64
	Base, Value Readings
}

// Map returns what the stub makes of the machine's readings.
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

	// markAt is where a patched vDSO has the offset of its block: e_flags of the ELF header, which
	// is 0 on both architectures and which nobody reads.
	markAt = 48
)
