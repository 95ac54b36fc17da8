//go:build linux && (amd64 || arm64)

package machine

import (
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sim/kernel"
)

// This file lists the user's goroutines. Call its functions in aside, unless the caller is the machine's own process.

// A goroutine is what the runtime says of one. It has the layout of runtime.simGoroutine.
type goroutine struct {
	state    string        // as in a stack dump; "" unless it is blocked
	waited   time.Duration // in that state, while its process ran
	callers  []uintptr
	creator  uintptr
	isLeaked bool // known only in withLeaks
	willWake bool // it has certainly not leaked
	id       uint64
}

// A position is what the stack of a goroutine says about it.
type position struct {
	frame   stack.Frame // the innermost of the user's code; zero if the goroutine is not the user's
	creator stack.Frame // the go statement; zero unless it is in the user's code
	isTest  bool        // it runs a test function
	// isExempt says that its wait is not the user's doing: it waits in dist, or for another goroutine's I/O.
	isExempt bool
}

// A userGoroutine runs the user's code, or was started by it.
type userGoroutine struct {
	position
	process  *kernel.Process
	state    string
	waited   time.Duration
	isLeaked bool
	willWake bool
	id       uint64
}

func (g userGoroutine) waitsForLock() bool {
	return !g.isExempt && (strings.HasPrefix(g.state, "sync.Mutex") || strings.HasPrefix(g.state, "sync.RWMutex"))
}

// mayLeak reports whether the collector could prove that the goroutine has leaked.
func (g userGoroutine) mayLeak() bool {
	return !g.isExempt && !g.willWake && (strings.HasPrefix(g.state, "sync.") || strings.HasPrefix(g.state, "chan ") || g.state == "select")
}

func userGoroutines(processes ...*kernel.Process) (all []userGoroutine) {
	for _, p := range processes {
		visitGoroutines(bodyOf(p).handle, func(g *goroutine) {
			if at := positionOf(g); at.frame.Function != "" {
				all = append(all, userGoroutine{at, p, strings.TrimSuffix(g.state, " (durable)"), g.waited, g.isLeaked, g.willWake, g.id})
			}
		})
	}
	return all
}

// positions has those that have been seen, by a hash of the stack. Most goroutines share theirs with many others.
var positions = make(map[uint64]position)

func positionOf(g *goroutine) position {
	hash := hashOf(g.creator, g.callers)
	at, ok := positions[hash]
	if !ok {
		at = locate(framesOf(g.callers), framesAt(g.creator))
		positions[hash] = at
	}
	return at
}

// hashOf identifies a stack by its return addresses, and by the go statement, unless that is 0.
func hashOf(creator uintptr, callers []uintptr) uint64 {
	hash := uint64(creator)
	for _, pc := range callers {
		hash = hash*0x9e3779b97f4a7c15 + uint64(pc)
	}
	return hash
}

// connections has prefixes of the functions that hold a lock for as long as a read or a write blocks.
var connections = []string{"internal/poll.", "net.", "crypto/tls.", "io.(*pipe)"}

const exitHook stack.Symbol = "machine.(*body).beforeExit"

// locate takes the frames of a goroutine and those of its go statement, the innermost first.
func locate(frames, creators []stack.Frame) (at position) {
	isUser := func(f stack.Frame) bool { return f.IsUser() && !f.IsStandard() }
	if slices.ContainsFunc(frames, func(f stack.Frame) bool { return f.Is(exitHook) }) {
		return position{}
	}
	if len(creators) > 0 && isUser(creators[0]) {
		at.creator = creators[0]
	}
	at.frame = at.creator
	at.isTest = slices.ContainsFunc(frames, func(f stack.Frame) bool { return f.Function == "testing.tRunner" })
	for _, f := range frames {
		if isUser(f) {
			at.frame = f
			break
		}
		isConnection := slices.ContainsFunc(connections, func(prefix string) bool { return strings.HasPrefix(f.Function, prefix) })
		at.isExempt = at.isExempt || f.IsOwn() || isConnection
	}
	return at
}
