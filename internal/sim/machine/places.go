//go:build linux && (amd64 || arm64)

package machine

import (
	"slices"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/fault/point"
)

// This file names the calls that have led to a file operation, for its crash point.

// places remembers the names that a trial has given so far.
type places struct {
	callers [64]uintptr
	codes   map[uint64]string // by a hash of the return addresses
	// lines has the lines at which one function has called another. They are numbered in the order in which the trial has reached
	// them, because a binary does not say which other calls a function has.
	lines map[callEdge][]int
}

type callEdge struct{ caller, callee string }

// code returns the point.Code of the calling goroutine.
func (p *places) code() string {
	callers := p.callers[:fastCallers(p.callers[:])]
	hash := hashOf(0, callers)
	code, isKnown := p.codes[hash]
	if !isKnown {
		aside(func() { // a new map draws a random number
			if p.codes == nil {
				p.codes, p.lines = make(map[uint64]string), make(map[callEdge][]int)
			}
			code = point.Code(p.userCalls(framesOf(callers))...)
			p.codes[hash] = code
		})
	}
	return code
}

// userCalls names the frames of the user's code and its libraries. A recursion counts once, or each depth would be a new point.
func (p *places) userCalls(frames []stack.Frame) (calls []string) {
	for i := 1; i < len(frames) && len(calls) < point.MaxCalls; i++ {
		if _, isUser := traitsOf(frames[i]); !isUser {
			continue
		}
		edge := callEdge{frames[i].Function, frames[i-1].Function}
		if !slices.Contains(p.lines[edge], frames[i].Line) {
			p.lines[edge] = append(p.lines[edge], frames[i].Line)
		}
		isInner := func(f stack.Frame) bool { return f.Function == edge.caller }
		if !slices.ContainsFunc(frames[:i], isInner) {
			calls = append(calls, point.Call(edge.caller, 1+slices.Index(p.lines[edge], frames[i].Line)))
		}
	}
	return calls
}
