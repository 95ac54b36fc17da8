package sched

import (
	"fmt"
	"hash/crc32"
	"slices"
	"time"
)

// A Trace sums up what the processes of a simulation have done to each other and to their disks.
type Trace struct {
	Sum   uint64 // the fingerprint
	Total int    // the number of effects, including those that are not kept

	// The effects are in chunks, because a slice that grows leaves four times its size as garbage.
	chunks [][]Effect
	count  int
	kept   int // the bytes of their Data
}

const effectsPerChunk = 256

// Effects returns the first effects. They are kept in every run, since a run that differs from the others may not recur.
func (t *Trace) Effects() []Effect { return slices.Concat(t.chunks...) }

// Len returns the number of Effects.
func (t *Trace) Len() int { return t.count }

// An Effect is one entry of a Trace.
type Effect struct {
	At                time.Duration
	Who, Verb, Object string
	Size, Checksum    uint32 `json:",omitempty"`
	Data              []byte `json:",omitempty"` // nil once the trace has maxData bytes

	// These are for what is sent over the network. They are no part of the fingerprint.
	Conn     uint32        `json:",omitempty"` // numbers the TCP connections from 1
	IsReply  bool          `json:",omitempty"` // the server has sent it
	Arrived  time.Duration `json:",omitempty"` // 0 if it has not
	InFlight bool          `json:",omitempty"` // otherwise it has arrived, or is lost
	Refused  bool          `json:",omitempty"` // of a dial
	Label    uint32        `json:",omitempty"` // of the goroutine: see Labeler
}

// Some values of Verb.
const (
	SendsDatagram = "sends a datagram to"
	Dials         = "dials" // it is in flight until the dialer gives up, or the answer arrives
)

// SetInFlight changes an effect, unless that is nil.
func (e *Effect) SetInFlight(inFlight bool) {
	if e != nil {
		e.InFlight = inFlight
	}
}

// Arrive notes the arrival of an effect, which may be nil.
func (q *Queue) Arrive(e *Effect) {
	if e != nil {
		e.Arrived = q.Now()
	}
}

// Answer notes that the answer to a dial has arrived. The effect may be nil.
func (q *Queue) Answer(dial *Effect, isRefusal bool) {
	if dial != nil && dial.InFlight {
		dial.Arrived, dial.InFlight, dial.Refused = q.Now(), false, isRefusal
	}
}

// These bound the memory of a trace, to 70 MiB.
const (
	MaxEffects = 1 << 19
	maxData    = 16 << 20
)

// Record adds an effect to the trace: "node-1", "sends to", "node-2". It copies data. The result is nil if the trace is full.
func (q *Queue) Record(who, verb, object string, data []byte) *Effect {
	t, checksum := &q.Trace, crc32.ChecksumIEEE(data)
	t.Total++
	t.mix(uint64(q.Now()))
	t.mix(uint64(len(data))<<32 | uint64(checksum))
	for _, word := range [...]string{who, verb, object} {
		for i := range len(word) {
			t.mix(uint64(word[i]))
		}
	}
	if t.count == MaxEffects {
		return nil
	}
	e := Effect{At: q.Now(), Who: who, Verb: verb, Object: object, Size: uint32(len(data)), Checksum: checksum}
	if q.Labeler != nil {
		e.Label = q.Labeler.Label()
	}
	if t.kept+len(data) <= maxData {
		e.Data = make([]byte, len(data))
		t.kept += copy(e.Data, data)
	}
	if t.count%effectsPerChunk == 0 {
		t.chunks = append(t.chunks, make([]Effect, 0, effectsPerChunk))
	}
	last := &t.chunks[len(t.chunks)-1]
	*last = append(*last, e)
	t.count++
	return &(*last)[len(*last)-1]
}

// String describes the effect, without its data.
func (e Effect) String() string {
	text := fmt.Sprintf("at %v, %s %s %s", e.At, e.Who, e.Verb, e.Object)
	if e.Size > 0 {
		text += fmt.Sprintf(" (%d bytes, checksum %08x)", e.Size, e.Checksum)
	}
	return text
}

func (t *Trace) mix(word uint64) {
	t.Sum = (t.Sum ^ word) * 0x9e3779b97f4a7c15
	t.Sum ^= t.Sum >> 32
}
