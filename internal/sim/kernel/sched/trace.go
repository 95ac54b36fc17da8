package sched

import (
	"fmt"
	"hash/crc32"
	"time"
)

// A Trace sums up what the processes of a simulation have done to each other and to their disks.
type Trace struct {
	Sum     uint64   // the fingerprint
	effects []effect // the first; kept in every run, since a run that differs from the others may not recur
}

type effect struct {
	at                time.Duration
	who, verb, object string
	size, checksum    uint32
}

// maxEffects bounds the memory of a trace, to 32 MiB.
const maxEffects = 1 << 19

// Record adds an effect to the trace: "node-1", "sends to", "node-2". It does not keep data.
func (q *Queue) Record(who, verb, object string, data []byte) {
	t, checksum := &q.Trace, crc32.ChecksumIEEE(data)
	t.mix(uint64(q.Now()))
	t.mix(uint64(len(data))<<32 | uint64(checksum))
	for _, word := range [...]string{who, verb, object} {
		for i := range len(word) {
			t.mix(uint64(word[i]))
		}
	}
	if len(t.effects) < maxEffects {
		t.effects = append(t.effects, effect{q.Now(), who, verb, object, uint32(len(data)), checksum})
	}
}

// Lines describes the effects that the trace has kept.
func (t *Trace) Lines() []string {
	lines := make([]string, len(t.effects))
	for i, e := range t.effects {
		lines[i] = fmt.Sprintf("at %v, %s %s %s", e.at, e.who, e.verb, e.object)
		if e.size > 0 {
			lines[i] += fmt.Sprintf(" (%d bytes, checksum %08x)", e.size, e.checksum)
		}
	}
	return lines
}

func (t *Trace) mix(word uint64) {
	t.Sum = (t.Sum ^ word) * 0x9e3779b97f4a7c15
	t.Sum ^= t.Sum >> 32
}
