package stack

import (
	"bytes"
	"math"
	"runtime"
	"runtime/debug"
	"strings"
	"sync/atomic"
)

// The size of a dump's buffer, in bytes.
const minDump, maxDump = 64 << 10, 16 << 20

// lastDump is the length of the latest dump. Each attempt with too small a buffer stops the world in vain.
var lastDump atomic.Int64

// All returns the traces of all goroutines as text, the caller's first, up to 16 MiB. It stops the world.
func All() []byte { return dump(maxDump) }

// dump returns the traces of all goroutines, cut off after limit bytes.
func dump(limit int64) []byte {
	for size := max(minDump, 2*lastDump.Load()); ; size *= 4 {
		b := make([]byte, min(size, limit))
		if n := runtime.Stack(b, true); n < len(b) || size >= limit {
			lastDump.Store(int64(n))
			return b[:n]
		}
	}
}

// Goroutines returns all goroutines, the caller's first. It stops the world. Unlike [All] it has no limit, because a
// check for leaks must not miss any.
func Goroutines() []Goroutine { return Parse(string(dump(math.MaxInt))) }

// Find returns the goroutine with an ID, and reports false if it has exited. It stops the world.
func Find(id string) (Goroutine, bool) {
	// Nodes poll this, so the other goroutines are not parsed.
	for trace := range bytes.SplitSeq(All(), []byte("\n\n")) {
		if bytes.HasPrefix(trace, []byte(headerPrefix+id+" ")) {
			return Read(strings.Split(string(trace), "\n"))
		}
	}
	return Goroutine{}, false
}

// Of returns the trace of the goroutine with an ID as text; "" if it has exited. It stops the world.
func Of(id string) string {
	g, _ := Find(id)
	return g.String()
}

// Self returns the calling goroutine.
func Self() Goroutine {
	g, _ := Read(strings.Split(string(debug.Stack()), "\n"))
	return g
}

// ID returns the ID of the calling goroutine. It is cheaper than [Self].
func ID() string {
	var head [32]byte
	id, _, _ := strings.Cut(strings.TrimPrefix(string(head[:runtime.Stack(head[:], false)]), headerPrefix), " ")
	return id
}

// IsLockedToThread reports whether the calling goroutine is locked to its thread, which only its header tells.
func IsLockedToThread() bool {
	var head [64]byte
	return bytes.Contains(head[:runtime.Stack(head[:], false)], []byte(" [running, locked to thread"))
}

// Callers returns the stack of the calling goroutine, innermost first, up to 64 frames.
func Callers() (all []Frame) {
	pcs := make([]uintptr, 64)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(2, pcs)])
	for more := true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		all = append(all, Frame{f.Function, f.File, f.Line})
	}
	return all
}
