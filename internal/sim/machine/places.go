//go:build linux && (amd64 || arm64)

package machine

import "github.com/distkit/dist/internal/fault/point"

// This file finds the calls that have led to a file operation, for the name of its crash point.

// places remembers the names that a trial has given so far.
type places struct {
	coder   point.Coder
	callers [64]uintptr
	codes   map[uint64]string // by a hash of the return addresses
}

// code returns the result of point.Coder.Code for the calling goroutine.
func (p *places) code() string {
	callers := p.callers[:fastCallers(p.callers[:])]
	hash := hashOf(0, callers)
	if _, isKnown := p.codes[hash]; !isKnown {
		aside(func() { p.add(hash, callers) }) // a new map draws a random number
	}
	return p.codes[hash]
}

func (p *places) add(hash uint64, callers []uintptr) {
	var frames []point.Frame
	for _, f := range framesOf(callers) {
		_, isUser := traitsOf(f)
		frames = append(frames, point.Frame{Function: f.Function, Line: f.Line, IsUser: isUser})
	}
	if p.codes == nil {
		p.codes = make(map[uint64]string)
	}
	p.codes[hash] = p.coder.Code(frames)
}
