// Package hook is what instrumented code calls at each site. A copy of it is linked into the program
// under test, so it imports only the standard library, and starts no goroutine.
//
// The test makes all decisions. They reach the program through a [Board] in shared memory, which works while the
// program is paused, and can still be read after it was killed.
package hook

import (
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// Env is the variable with the path of a process's Board.
const Env = "DIST_PREEMPT"

// A Board is shared between a node and its test. The zero Board parks no goroutine.
type Board struct {
	// Slots are 0, or the ID of an armed site with a countdown in place of its lowest byte. The
	// goroutine that finds the countdown at 1 disarms the site, and parks if a Spot is Open.
	Slots [1 << 14]uint32
	Spots [16]Spot
	// Callers restrict sites to the goroutines that come from one function. Each is 0, or a [Filter].
	Callers [16]atomic.Uint64
}

// Countdown is the mask for the countdown in a slot.
const Countdown = 0xff

// Slot returns the slot of a site. Two sites rarely share one; only one of them is armed then.
func (b *Board) Slot(site uint32) *uint32 { return &b.Slots[site%uint32(len(b.Slots))] }

// Filter combines a site with a hash (FNV-1a) of the name of a function that calls the site's function.
func Filter(site uint32, caller string) uint64 {
	hash := uint32(2166136261)
	for i := range len(caller) {
		hash = (hash ^ uint32(caller[i])) * 16777619
	}
	return uint64(site)<<32 | uint64(hash)
}

// A Spot is the place of one parked goroutine.
type Spot struct {
	State  atomic.Uint32
	Site   uint32
	Length uint32 // of the text in Stack
	Stack  [2036]byte
}

// The states of a Spot, in the order in which it goes through them.
const (
	Free     = iota
	Open     // the test has opened it
	Claimed  // a goroutine has claimed it, and is writing its site and stack
	Parked   // the goroutine is waiting
	Released // the test has released it; the goroutine then makes it Free
)

var (
	board    = new(Board)
	orphaned = func() bool { return false } // reports whether the test is gone
)

// Site parks the calling goroutine if the site is armed. As an argument, the description
// stays in the executable, where the test finds it, for exactly as long as the linker keeps the code.
//
// The slot is read without synchronization, so an unarmed site costs two loads, and hides no data race.
func Site(id uint32, description string) {
	offer(description)
	if *board.Slot(id) != 0 {
		arrive(id, description)
	}
}

// After is a [Site] within an expression. It returns v.
func After[T any](v T, id uint32, description string) T {
	Site(id, description)
	return v
}

//go:noinline
func arrive(id uint32, _ string) {
	slot := board.Slot(id)
	switch armed := atomic.LoadUint32(slot); {
	case armed == 0 || armed&^Countdown != id&^Countdown || !admits(id):
	case armed&Countdown > 1:
		atomic.CompareAndSwapUint32(slot, armed, armed-1)
	case atomic.CompareAndSwapUint32(slot, armed, 0):
		for i := range board.Spots {
			if spot := &board.Spots[i]; spot.State.CompareAndSwap(Open, Claimed) {
				park(spot, id)
				return
			}
		}
	}
}

func park(spot *Spot, id uint32) {
	spot.Site, spot.Length = id, uint32(copy(spot.Stack[:], stack()))
	spot.State.CompareAndSwap(Claimed, Parked)
	// Most goroutines are released within milliseconds, and some after seconds.
	for polls := 1; spot.State.Load() == Parked && (polls%32 != 0 || !orphaned()); polls++ {
		time.Sleep(time.Duration(min(polls, 16)) * 250 * time.Microsecond)
	}
	spot.State.Store(Free)
}

// admits reports whether the calling goroutine passes one of a site's filters, if the site has any.
func admits(id uint32) bool {
	var own uint64
	for i := range board.Callers {
		filter := board.Callers[i].Load()
		if uint32(filter>>32) != id {
			continue
		}
		if own == 0 {
			own = Filter(id, append(frames(), runtime.Frame{}, runtime.Frame{})[1].Function)
		}
		if own == filter {
			return true
		}
	}
	return own == 0
}

// frames returns the innermost frames of the program.
func frames() (all []runtime.Frame) {
	var pcs [24]uintptr
	frames := runtime.CallersFrames(pcs[:runtime.Callers(1, pcs[:])])
	own, more := frames.Next()
	for more {
		var f runtime.Frame
		if f, more = frames.Next(); f.File != own.File && f.Function != "runtime.goexit" {
			all = append(all, f)
		}
	}
	return all
}

// stack formats the frames as a panic does, without their arguments.
func stack() string {
	var b strings.Builder
	for _, f := range frames() {
		frame := f.Function + "\n\t" + f.File + ":" + strconv.Itoa(f.Line) + "\n"
		if b.Len()+len(frame) > len(Spot{}.Stack) {
			break
		}
		b.WriteString(frame)
	}
	return b.String()
}
