// Package ring passes bytes from one process to another through shared memory, without a system
// call.
//
// Each side can announce that it is going to sleep. The other side must then wake it by some other
// means. (The ever-increasing indices, and the flag that avoids waking a side that is awake, come
// from virtio's queues.)
package ring

import (
	"fmt"
	"sync/atomic"
	"unsafe"
)

// A head is the header at the beginning of the shared memory. The fields that the two sides write are on different cache lines.
type head struct {
	written atomic.Uint64 // bytes, since the beginning
	begin   atomic.Uint64 // the position in the stream of the first byte of data
	_       [48]byte
	read    atomic.Uint64
	_       [56]byte
	waits   atomic.Uint32 // the reader is sleeping until there is data
	_       [60]byte
	full    atomic.Uint32 // the writer is sleeping until there is room
	_       [60]byte
}

// HeadSize is how many bytes of memory a ring needs in addition to its data.
const HeadSize = int(unsafe.Sizeof(head{}))

// A Ring is the writer's or the reader's view of the memory. It is not safe for concurrent use.
type Ring struct {
	head *head
	data []byte
	at   uint64 // how many bytes this side has written or read; kept here, since the peer can change the memory
	from uint64 // head.begin, as the writer has set it
}

// New returns a view of memory, which must initially be zero, be aligned to 8 bytes, and be larger than [HeadSize].
func New(memory []byte) *Ring {
	return &Ring{head: (*head)(unsafe.Pointer(&memory[0])), data: memory[HeadSize:]}
}

// Write copies as much of b as fits, and returns the number of bytes copied. wake reports that the
// reader is asleep, and must be woken.
func (r *Ring) Write(b []byte) (n int, wake bool) {
	used := r.at - r.head.read.Load()
	if used == 0 {
		// Start over at the beginning of the memory, which is in the CPU caches, instead of touching more and more of it.
		r.from = r.at
		r.head.begin.Store(r.from)
	}
	if used > uint64(len(r.data)) {
		return 0, false // the reader's position is invalid, so it gets no more data
	}
	b = b[:min(len(b), len(r.data)-int(used))]
	place := int((r.at - r.from) % uint64(len(r.data)))
	n = copy(r.data[place:], b)
	n += copy(r.data, b[n:])
	r.at += uint64(n)
	r.head.written.Store(r.at)
	return n, n > 0 && r.head.waits.Load() != 0 && r.head.waits.Swap(0) != 0
}

// Read copies the data that has arrived, and returns how much that is. wake says that the writer sleeps, and has to be woken.
func (r *Ring) Read(b []byte) (n int, wake bool, err error) {
	there := r.head.written.Load() - r.at
	if there == 0 {
		return 0, false, nil
	}
	if there > uint64(len(r.data)) {
		return 0, false, fmt.Errorf("%d bytes in a ring of %d", there, len(r.data))
	}
	b = b[:min(uint64(len(b)), there)]
	place := int((r.at - r.head.begin.Load()) % uint64(len(r.data)))
	n = copy(b, r.data[place:])
	n += copy(b[n:], r.data)
	r.at += uint64(n)
	r.head.read.Store(r.at)
	return n, r.head.full.Load() != 0 && r.head.full.Swap(0) != 0, nil
}

// Empty reports whether there is nothing to read. It is for the reader.
func (r *Ring) Empty() bool { return r.head.written.Load() == r.at }

// Sleep announces that the reader is about to sleep, and reports whether it may: not if data has arrived meanwhile.
func (r *Ring) Sleep() bool {
	r.head.waits.Store(1)
	if r.Empty() {
		return true
	}
	r.Wake()
	return false
}

// Wake announces that the reader is awake.
func (r *Ring) Wake() { r.head.waits.Store(0) }

// Full announces that the writer is about to sleep, and reports whether it may: not if there is room.
func (r *Ring) Full() bool {
	r.head.full.Store(1)
	if r.at-r.head.read.Load() >= uint64(len(r.data)) {
		return true
	}
	r.head.full.Store(0)
	return false
}
