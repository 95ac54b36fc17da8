//go:build linux && (amd64 || arm64)

package machine

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sim/record"
)

// This file finds the user's code in the callers of an event.

// stackOf returns the index in Stacks for some return addresses.
func (r *recorder) stackOf(callers []uintptr) int {
	hash := uint64(0)
	for _, pc := range callers {
		hash = hash*0x9e3779b97f4a7c15 + uint64(pc)
	}
	if number, isKnown := r.byCallers[hash]; isKnown {
		return number
	}
	frames := framesOfUser(framesOf(callers))
	if len(frames) > record.MaxFrames { // a recursion can have any number of stacks
		frames = slices.Delete(frames, record.MaxFrames-1, len(frames)-1)
	}
	var key [record.MaxFrames]stack.Frame
	copy(key[:], frames)
	number, isKnown := r.byFrames[key]
	if !isKnown {
		number, r.byFrames[key] = len(r.Stacks), len(r.Stacks)
		r.Stacks = append(r.Stacks, slices.Clone(frames))
	}
	if len(r.byCallers) > record.MaxEvents {
		clear(r.byCallers)
	}
	r.byCallers[hash] = number
	return number
}

// framesOfUser returns the user's frames of a stack; nil if dist is encoding a call of a node, with a library that has caches.
func framesOfUser(all []stack.Frame) []stack.Frame {
	for i, f := range all[min(1, len(all)):] {
		if f.IsOwn() && strings.HasPrefix(all[i].Function, "github.com/fxamacker/cbor/") {
			return nil
		}
	}
	return slices.DeleteFunc(all, func(f stack.Frame) bool {
		isGenerated := strings.HasPrefix(f.Function, "distkit/preempt/") || strings.HasSuffix(f.File, "_testmain.go")
		return !isTestFile(&f) && (!f.IsUser() || f.IsStandard() || isGenerated)
	})
}

// isCalledByUser reports whether the user's code has started a goroutine or a timer, and not a library on its behalf.
func isCalledByUser(callers []uintptr) bool {
	for _, pc := range callers {
		for _, f := range framesAt(pc) {
			if !slices.Contains([]string{"runtime", "sync", "time", "context"}, f.Package()) || isTestFile(&f) {
				return len(framesOfUser([]stack.Frame{f})) == 1
			}
		}
	}
	return false
}

// isInside reports whether a function at some return addresses has one of some prefixes.
func isInside(callers []uintptr, prefixes ...string) bool {
	return slices.ContainsFunc(callers, func(pc uintptr) (is bool) {
		visitFrames(pc, func(function, _ string, _ int) {
			is = is || slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(function, prefix) })
		})
		return is
	})
}
