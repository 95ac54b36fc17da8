//go:build linux && (amd64 || arm64)

package machine

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sim/kernel/yield"
	"github.com/distkit/dist/internal/sim/record"
)

// This file finds the user's code in the callers of an event.

// An origin is what follows from the callers of an event. Their names cost far more than the event, so it is found only once.
type origin struct {
	stack int // an index into Stacks

	isOfUser bool // it is an operation at which the user's code could yield
	isDirect bool // the user's code has called the runtime, or package sync, time or context, and no library on its behalf

	inContext, inPipe, inTimer bool // the innermost callers belong to such an object
	inMain, inTest, inPanic    bool
	inDeadline                 bool // that of a descriptor is set
	isReading                  bool // the user's code has read the clock, and not only to set a timer
}

// originOf takes return addresses, the innermost first.
func (r *recorder) originOf(callers []uintptr) origin {
	hash := uint64(0)
	for _, pc := range callers {
		hash = hash*0x9e3779b97f4a7c15 + uint64(pc)
	}
	if o, isKnown := r.origins[hash]; isKnown {
		return o
	}
	all, nearest := framesOf(callers), framesOf(callers[:min(len(callers), 5)])
	o := origin{
		isOfUser: r.owners.IsOfUser(&yield.Offer{Callers: callers}), isDirect: isDirect(all),
		inContext: calls(nearest, "context."), inPipe: calls(nearest, "io.(*"),
		inTimer: calls(framesOf(callers[:min(len(callers), 2)]), "time.New", "time.After", "time.(", "context."),
		inMain:  calls(all, "runtime.simMain"), inTest: calls(all, "testing.tRunner"), inPanic: calls(all, "runtime.gopanic"),
	}
	o.inDeadline = calls(nearest, "internal/poll.simSetDeadline")
	o.isReading = o.isDirect && calls(all, "time.Now", "time.Since", "time.Until") && !calls(all, "context.")
	o.stack = r.stackOf(framesOfUser(all))
	o.isReading = o.isReading && len(r.Stacks[o.stack]) > 0
	if len(r.origins) > record.MaxEvents { // a recursion can have any number
		clear(r.origins)
	}
	r.origins[hash] = o
	return o
}

// stackOf returns the index in Stacks for some frames.
func (r *recorder) stackOf(frames []stack.Frame) int {
	if len(frames) > record.MaxFrames {
		frames = slices.Delete(frames, record.MaxFrames-1, len(frames)-1)
	}
	var key [record.MaxFrames]stack.Frame
	copy(key[:], frames)
	number, isKnown := r.stacks[key]
	if !isKnown {
		number, r.stacks[key] = len(r.Stacks), len(r.Stacks)
		r.Stacks = append(r.Stacks, slices.Clone(frames))
	}
	return number
}

// framesOfUser deletes the other frames of a stack. It returns nil if dist is encoding a call of a node, with a library that has caches.
func framesOfUser(all []stack.Frame) []stack.Frame {
	for i, f := range all[min(1, len(all)):] {
		if f.IsOwn() && strings.HasPrefix(all[i].Function, "github.com/fxamacker/cbor/") {
			return nil
		}
	}
	return slices.DeleteFunc(all, func(f stack.Frame) bool { return !isFrameOfUser(f) })
}

func isFrameOfUser(f stack.Frame) bool {
	isGenerated := strings.HasPrefix(f.Function, "distkit/preempt/") || strings.HasSuffix(f.File, "_testmain.go")
	return isTestFile(&f) || f.IsUser() && !f.IsStandard() && !isGenerated
}

func isDirect(frames []stack.Frame) bool {
	for _, f := range frames {
		if !slices.Contains([]string{"runtime", "sync", "time", "context"}, f.Package()) || isTestFile(&f) {
			return isFrameOfUser(f)
		}
	}
	return false
}

// calls reports whether the function of some frame has one of some prefixes.
func calls(frames []stack.Frame, prefixes ...string) bool {
	return slices.ContainsFunc(frames, func(f stack.Frame) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(f.Function, prefix) })
	})
}
